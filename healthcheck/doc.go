// Package healthcheck finds out which servers answer: it probes each one by ICMP, TCP or HTTP and turns the results into
// verdicts by a pure rise/fall machine.
//
// It is not about nodes (cluster sees to those) and decides nothing about admin state, which outranks a verdict elsewhere.
// The one rule: a verdict changes only in standing.step; probers, clocks and goroutines are edges around it. Verdicts are
// local to a node: each acts on what its own path reaches.
//
// It is not meant for other programs.
//
// # Early checks
//
// A server's check runs early if a request has waited for 0.1 s and the server has responded to
// nothing since, if a connection attempt takes three times as long as usual and at least 0.1 s, if
// the server responds with 502, 503 or 504, or if it closes a connection without a response. The
// first two signs are noticed at the next request, or when a regular check times out. If the early
// check passes, that sign is ignored for at least five intervals.
//
// The server is suspect if the early check fails. It is also suspect, until it responds to a
// request, if the check takes three times as long as usual and at least 0.2 s. Any check that
// passes ends the suspicion. Early checks do not count towards fall, and a suspect server gets four
// in each interval.
//
// A suspect server is used before a request has to queue. If suspect servers have more than half of
// the weight, all are used. So a canary replaces the main server early only if that server accepts
// no connections.
//
// # What counts against a server
//
// A client's failed connection counts like a failed check. The last healthy server is the
// exception, unless it is a database's primary. A failure does not count if the node has run out of
// ports, or if the TLS handshake fails for a name that the client chose. Without a check, only
// traffic reveals a dead server. A new server in a running backend usually passes its first check
// within a second.
//
// A server without a check that is down because it refuses connections is a last resort: the engine
// still tries it if it is its backend's only one. See Verdict.LastResort.
//
// A missing or closed unix socket takes its server down. If its backlog is full, connections wait
// for the connect timeout.
//
// # Probes
//
// The next probe waits for the previous one. A probe goes to check_address at the check's port, or
// else at the server's. An HTTP response must be valid. An SMTP check ends with QUIT. A UDP check
// sees only the first datagram. For TCP, not_body and not_regex see what arrives until 50 ms after
// the rest has matched. An error names its step, and hides the response to a secret.
//
// An HTTP check with TLS takes three round trips, or four with TLS 1.2. So the default timeout is
// too short from a round trip of about 500 ms on.
//
// # Databases
//
// A server in the other role is down, but is harmless for the status while its backend has a usable
// server. For Redis, a standby is a replica. A check with a user of its own leaves no errors in the
// server's log, and fails when applications are refused. A primary that has reached its connection
// limit stays up with balance = "single", role = "primary" or sentinels, until another server
// becomes the primary.
//
// Servers count refused logins. So after a refusal, a check without password and role tries no
// login for an hour, or until the server fails. Meanwhile it tests only that the server responds,
// or for MySQL that the port is open.
//
// The Sentinels may report the server by a DNS name that has its address. The list of servers names
// the Sentinels that fail or disagree.
package healthcheck
