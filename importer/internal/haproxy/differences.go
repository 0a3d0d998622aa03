package haproxy

import (
	"regexp"
	"slices"

	"github.com/skeinlb/skein/importer/draft"
)

// difference is the note for a word that is left out although it changes what haproxy does.
type difference struct {
	kind     draft.Kind
	why, way string
	same     []string // values with which it changes nothing
}

func changed(why, way string, same ...string) difference {
	return difference{draft.Changed, why, way, same}
}

func changedBy(c draft.Caveat) difference { return changed(c.Why, c.Way) }

var (
	ownLog     = changed("the access log has the node's name", "")
	headerCase = changed("skein does not adjust the case of header names", "")
	totalRate  = changed("skein limits the rate of each client, not of all together", "write a `limit` with `rate`")
	observed   = changed("only checks decide whether a server is up", "write `outlier {}` in the backend to count failed requests too")
	serverTLS  = changed("skein offers servers TLS 1.2 and 1.3 with its own ciphers", "", "TLSv1.2")
	checkTLS   = changed("checks use the same TLS name and protocol as requests", "")
	proxyTLVs  = changed("the PROXY header has skein's own fields about TLS, and no others", "")
	lenient    = changed("skein accepts what has only one meaning, and refuses what is ambiguous", "")
	trailers   = changed("skein passes trailers on", "")
	mail       = changed("no mail is sent", "write a `notify` block in node.hcl, with `smtp_verify = false` if the relay has its own certificate")
	oneFormat  = changed("the access log has the format of haproxy's `option httplog`", "")
	numbered   = difference{kind: draft.Dropped, why: "the statistics number proxies and servers in their order"}
	marks      = changed("skein does not mark packets", "mark them with nftables")

	badCertificate = changed("an invalid client certificate ends the handshake", "")
	oldClients     = changed("skein refuses clients without TLS 1.2", "`tls_options { profile = \"old\" }` permits them")
	alsoTLS13      = changed("skein also admits TLS 1.3", "", "TLSv1.3")
	noPings        = changed("skein probes idle connections with TCP keepalive, at its own interval", "")
	ownStop        = changed("a reload ends no connection, and `skein node drain` and a stop have their own time limit", "")
	notOnPage      = changed("the statistics page does not show this", "")
	reused         = changed("skein reuses connections to this server", "write `reuse_connections = false` in the backend")
)

// exceptions are the harmless keywords that matter in a line which matches an expression.
var exceptions = []struct {
	keyword string // with its place, as in harmless
	line    func() *regexp.Regexp
	difference
}{
	{"global ssl-default-bind-options", draft.Pattern(`ssl-min-ver (SSLv3|TLSv1\.[01])`), oldClients},
	{"global ssl-default-bind-ciphers", draft.OldCiphers, changedBy(draft.ClientCiphers)},
	{"bind ciphers", draft.OldCiphers, changedBy(draft.ClientCiphers)},
	{"global ssl-default-server-ciphers", draft.OldCiphers, changedBy(draft.ServerCiphers)},
	{"server ciphers", draft.OldCiphers, changedBy(draft.ServerCiphers)},
	{"global external-check", draft.Pattern(`preserve-env`), changed("scripts do not get the environment of the service", "set the variables in the script")},
	{"proxy hash-preserve-affinity", draft.Pattern(` max(conn|queue)`), changed("skein has its own rule for a key whose server is full", "`bound` in the `hash` block limits the load of a server")},
	{"server resolve-opts", draft.Pattern(`allow-dup-ip`), changed("a template gets only one server for each address", "")},
	{"server max-reuse", draft.Pattern(`max-reuse [1-9]`), changed("skein does not limit the requests on a connection to a server", reused.way)},
	{"server init-addr", draft.Pattern(`init-addr \S*\d`), changed("the server has no address until its name resolves", "")},
	{"server init-state", draft.Pattern(`init-state \S*down`), changed("one passed check brings the server up", "")},
	{"server max-reuse", draft.Pattern(`max-reuse 0\b`), reused},
	{"server pool-max-conn", draft.Pattern(`pool-max-conn 0\b`), reused},
	{"server pool-purge-delay", draft.Pattern(`pool-purge-delay 0`), reused},
}

// differences are by the place of a word, and the word.
var differences = map[string]difference{
	"global maxconnrate": totalRate, "global maxsessrate": totalRate, "global maxsslrate": totalRate,
	"global log-send-hostname": ownLog,
	"global h1-case-adjust":    headerCase, "global h1-case-adjust-file": headerCase, "option h1-case-adjust-bogus-client": headerCase, "option h1-case-adjust-bogus-server": headerCase,
	"global ssl-default-server-options": serverTLS, "server ssl-min-ver": serverTLS, "server ssl-max-ver": serverTLS, "server force-tlsv13": serverTLS, "server no-tlsv12": serverTLS,

	"global tune.bufsize":                   changed("the headers of a request may have 32 KiB", "write `max_head` in the frontend", "32768"),
	"global tune.http.maxhdr":               changed("a request may have 128 headers", "write `max_headers` in the frontend", "128"),
	"global tune.h2.max-concurrent-streams": changed("a connection may have 100 open requests", "write `max_streams` in the frontend", "100"),

	"section mailers": mail, "proxy email-alert": mail, "proxy log-format-sd": oneFormat, "proxy error-log-format": oneFormat, "proxy id": numbered, "server id": numbered,
	"section program":        {draft.Decide, "skein does not start other programs", "use a systemd unit for each", nil},
	"section log-forward":    {draft.Decide, "skein does not forward logs", "write a `udp` or `tcp` frontend", nil},
	"section crt-store":      changed("the cluster stores certificates itself", "`skein cert import NAME FILE...`"),
	"proxy unique-id-format": changed("the ID of a request is 32 hexadecimal digits", ""),

	"option accept-invalid-http-request": lenient, "option accept-unsafe-violations-in-http-request": lenient,
	"option accept-invalid-http-response": lenient, "option accept-unsafe-violations-in-http-response": lenient,
	"option http-drop-request-trailers": trailers, "option http-drop-response-trailers": trailers,

	"option prefer-last-server":  changed("each request is balanced anew, except after a login by NTLM", "write `sticky` in the backend"),
	"option http-tunnel":         changed("the rules apply to every request of a connection, and not only to the first", ""),
	"option socket-stats":        changed("the statistics have no rows for single ports", ""),
	"server ws":                  changed("WebSockets to servers use HTTP/1.1", "", "h1"),
	"option logasap":             changed("skein logs a request when it has ended", ""),
	"option log-separate-errors": changed("errors are in the same log as other requests, with the same level", ""),
	"option nolinger":            changed("skein closes connections in order, without a reset", ""),
	"option persist":             changed("a sticky client whose server is down goes to another one", ""),
	"option checkcache":          changed("a response that sets a cookie is not blocked, but gets `Cache-Control: private`", ""),
	"option disable-h2-upgrade":  changed("skein decides itself which clients may use HTTP/2", "`http2 = false` in the frontend offers HTTP/1.1 alone"),
	"no-option redispatch":       changed("if a server cannot be reached, the request goes to another one", "`retries { attempts = 0 }` prevents that"),
	"proxy persist":              changed("skein does not read the cookies of RDP", "`sticky \"table\"` keeps the clients of one address on a server"),
	"capture cookie":             changed("the access log does not have this cookie", "write it into `fields` of the `log` block"),

	"http-request capture":          changedBy(notCaptured),
	"http-request set-log-level":    changed("the access log has these requests like all others", ""),
	"http-request normalize-uri":    changed("routes compare the resolved path, but servers get it as the client has sent it", ""),
	"http-request early-hint":       changed("skein sends no early hints of its own", ""),
	"http-request wait-for-body":    changed("skein does not wait for the body", "write `buffer_requests = true` in the backend"),
	"http-request disable-l7-retry": changed("`retries` of the backend applies to all requests whose method is safe to repeat", ""),
	"http-request set-tos":          marks, "http-request set-mark": marks,

	"server resolve-prefer": changed("if a name has IPv4 and IPv6 addresses, skein prefers IPv4", "write a name that has only IPv6 addresses", "ipv4"),
	"server resolve-net":    changed("skein may use any address of the name", ""),
	"server observe":        observed, "server on-error": observed, "server error-limit": observed,
	"server maxqueue":     changed("a backend has one queue for all servers", "write `queue { length = N }` in the backend", "0"),
	"server minconn":      changed("the limit of a server does not depend on the load", ""),
	"server on-marked-up": changed("connections to backup servers stay open when this server returns", ""),
	"server non-stick":    changed("clients stick to this server as to the others", ""),
	"server check-alpn":   checkTLS, "server check-proto": checkTLS,
	"server proxy-v2-options": proxyTLVs, "server set-proxy-v2-tlv-fmt": proxyTLVs,
	"server tcp-ut":                     changed("skein finds dead servers by its own rules", "write `timeouts` in the backend"),
	"server no-ssl-reuse":               changed("skein resumes TLS sessions with servers", ""),
	"proxy load-server-state-from-file": changed("states and weights that were set at run time are not imported", "set them again after the switch, with `skein server`", "none"),
	"bind maxconn":                      changed("a single port has no limit", "write `max_connections` in the frontend"),
	"bind mss":                          changed("skein does not lower the size of segments", "clamp it with nftables"),
	"bind ca-ignore-err":                badCertificate, "bind crt-ignore-err": badCertificate,
	"bind generate-certificates": {draft.Decide, "skein does not sign certificates for the names that clients ask for", "", nil},
	"bind accept-netscaler-cip":  {draft.Decide, "skein does not read this header", "let the proxy send the PROXY protocol", nil},
	"server agent-addr":          {draft.Decide, "an agent is asked at the server's own address", "let the agent listen there", nil},
	"server socks4":              {draft.Decide, "skein connects to servers directly, without a SOCKS proxy", "", nil},
	"server namespace":           {draft.Decide, "skein connects to servers from its own network namespace", "", nil},

	"bind no-tls-tickets":   changedBy(draft.Tickets),
	"bind allow-0rtt":       changedBy(draft.EarlyData),
	"bind quic-force-retry": changedBy(draft.QUICRetry),
	"bind force-tlsv10":     oldClients,
	"bind force-tlsv11":     oldClients,
	"bind force-tlsv12":     alsoTLS13,
	"bind no-tlsv13":        alsoTLS13,
	"bind ssl-max-ver":      alsoTLS13,
	"bind no-ca-names":      changed("clients get the names of the authorities that skein accepts", ""),
	"bind ech":              changed("skein has no Encrypted Client Hello", "remove its key from your DNS records"),
	"bind tcp-ut":           changed("skein finds dead clients by its own rules", "write `timeouts` in the frontend"),
	"bind idle-ping":        noPings,

	"global hard-stop-after":        ownStop,
	"global grace":                  ownStop,
	"proxy grace":                   ownStop,
	"global insecure-setuid-wanted": changed("`sudo` and other setuid programs fail in scripts", "write `user` in the `script` block of node.hcl"),
	"stats show-desc":               notOnPage,
	"stats show-modules":            notOnPage,
	"option independent-streams":    changed("data in either direction keeps a connection from timing out", ""),
	"option log-health-checks":      changed("the journal and `skein events` have the changes of servers, but not each failed check", ""),
	"server fastinter":              changed("while a server's state is in doubt, skein checks it at a quarter of the interval", ""),
	"server pool-conn-name":         changed("requests share connections to this server, whatever this value is", reused.way),
	"server idle-ping":              noPings,
}

// differs notes what is lost with a word of l, and reports whether that is known.
func (r *reader) differs(l line, at, word, value string) bool {
	d, known := differences[at+" "+word]
	if known && !slices.Contains(d.same, value) {
		r.note(l, d.kind, d.why, d.way)
	}
	return known
}

var (
	otherPage    = draft.Caveat{Why: "the page has another layout, and neither it nor `;csv` has a BACKEND row for a proxy without servers"}
	noOtherPath  = draft.Caveat{Why: "on a port that has only statistics, other paths get 404 instead of 503"}
	fewerMetrics = draft.Caveat{
		Why: "metrics of figures that skein does not have are absent, such as maximums and denied requests",
		Way: "compare your alerts with the list in docs/reference/haproxy-tools.md",
	}
	ownHold = draft.Caveat{
		Why: "skein removes a server about 3 s after its name is gone, and keeps it while DNS fails",
		Way: "`hold` in the `resolver` block limits the latter",
	}
	noResponse = draft.Caveat{Why: "`shutdown sessions server` closes the connections of waiting HTTP clients; haproxy sends them 502"}
	asksRole   = draft.Caveat{Why: "the check asks with ROLE, and not with INFO", Way: "permit ROLE if the server restricts its commands"}
)

func (r *reader) caveat(l line, c draft.Caveat) { r.draft.Notes.AddCaveat(place(l), l.raw, c) }
