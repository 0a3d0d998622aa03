package fact

// The facts about the configuration and its servers.
var (
	NoConfiguration = declare(Traffic, Kind{
		Code: "no_configuration", Severity: Warning, Impact: ClientsSuffer, Intended: true,
		Meaning: "no configuration was applied yet",
		Remedy:  "name a `configuration` in node.hcl and reload, or `skein apply FILE`",
	})
	RevisionUnreadable = declare(Traffic, Kind{
		Code: "revision_unreadable", Severity: Critical, Impact: ClientsSuffer,
		Meaning: "a revision was written for another version",
		Remedy:  "finish the upgrade",
	})
	RevisionWatched = declare(Traffic, Kind{
		Code: "revision_watched", Severity: Warning, Impact: Advice,
		Meaning: "a revision may still be rolled back by [`skein apply --watch`](checked-changes.md#automatic-rollback)",
		Remedy:  "wait, or `skein confirm`",
	})
	RevisionUnconfirmed = declare(Traffic, Kind{
		Code: "revision_unconfirmed", Severity: Warning, Impact: Advice,
		Meaning: "a revision is not confirmed yet. It is rolled back at the time shown",
		Remedy:  "`skein confirm` keeps it",
	})
	BindAddressMissing = declare(Traffic, Kind{
		Code: "bind_address_missing", Severity: Warning, Impact: ClientsSuffer, About: Frontend,
		Meaning: "a frontend listens on ADDRESS, but no node has that address",
		Remedy:  "fix `bind`, give a host the address, or make it a VIP",
	})
	NoChosenServer = declare(Traffic, Kind{
		Code: "no_chosen_server", Severity: Critical, Impact: ClientsSuffer,
		About: Backend, WhileServing: true,
		Meaning: "a backend with [`balance = \"single\"`](../guides/database.md#one-writer) has no server on this node. The node lacks quorum, cannot use the chosen server, or waits for another node's connections to close",
		Remedy:  "as the hint says",
	})
	BackendDown = declare(Traffic, Kind{
		Code: "backend_down", Severity: Critical, Impact: Outage, About: Backend,
		Meaning: "a backend that clients need has no usable server. They get 503",
		Remedy:  "`skein server list BACKEND`",
	})
	ErrorPageMissing = declare(Traffic, Kind{
		Code: "error_page_missing", Severity: Warning, Impact: Advice,
		Meaning: "the file of an error page is missing on this host, so skein uses its standard page",
		Remedy:  "install it, and apply the same text again",
	})
	ForwardingUnavailable = declare(Traffic, Kind{
		Code: "forwarding_unavailable", Severity: Warning, Impact: ClientsSuffer,
		About: Frontend, WhileServing: true,
		Meaning: "frontend NAME is served as a proxy, because [the kernel cannot forward](../guides/forwarding.md#when-the-kernel-cannot-forward)",
		Remedy:  "fix the named cause",
	})
	ForwardingUnanswered = declare(Traffic, Kind{
		Code: "forwarding_unanswered", Severity: Warning, Impact: ClientsSuffer, About: Backend,
		Meaning: "connections that frontend NAME forwards to server NAME are [not established](../guides/forwarding.md#servers-that-fail)",
		Remedy:  "for `direct`, run what `skein server prepare` prints; check the server's port and firewall",
	})
	ClientsFail = declare(Traffic, Kind{
		Code: "clients_fail", Severity: Critical, Impact: ClientsSuffer, About: Frontend,
		Meaning: "so many [clients of a site or frontend fail](traffic.md#when-clients-fail) that one client or a blip does not explain it. If nearly all fail, the impact is *outage*",
		Remedy:  "`skein incident show`",
	})
	ClientsUnanswered = declare(Traffic, Kind{
		Code: "clients_unanswered", Severity: Critical, Impact: ClientsSuffer, About: Frontend,
		Meaning: "frontend NAME completes no handshakes, or its replies do not reach its clients.",
		Remedy:  "check this host's firewall, its routes to the clients, and filters on the way",
	})
	ForwardingFull = declare(Traffic, Kind{
		Code: "forwarding_full", Severity: Warning, Impact: Advice, About: Backend,
		Meaning: "the kernel had [no port or no room](../guides/forwarding.md#the-host) for connections, so the proxy serves further ones",
		Remedy:  "add servers or addresses, or shorten the timeout",
	})
	ForwardingNotCopied = declare(Traffic, Kind{
		Code: "forwarding_not_copied", Severity: Warning, Impact: NoReserve,
		Meaning: "forwarded connections are not copied to NODE",
		Remedy:  "see its alarms; open 7940/tcp",
	})
	ConnectionsWait = declare(Traffic, Kind{
		Code: "connections_wait", Severity: Critical, Impact: ClientsSuffer, WhileServing: true,
		Meaning: "for 2 s, new clients have waited at `max_connections` or the limit of open files",
		Remedy:  "limit the connections of each client; raise the limit",
	})
	MemoryShort = declare(Traffic, Kind{
		Code: "memory_short", Severity: Critical, Impact: ClientsSuffer, WhileServing: true,
		Meaning: "[memory](sizing.md) is short, so the heaviest clients are refused. Often a server is stalled",
		Remedy:  "find the clients or the server; give the agent more memory",
	})
	ServerFull = declare(Traffic, Kind{
		Code: "server_full", Severity: Critical, Impact: ClientsSuffer, About: Server,
		Meaning: "a database's writer has [no connection left](config-servers.md#database-checks). Its sessions go on",
		Remedy:  "raise its limit, or set the server's `max_connections` below it",
	})
)

// The facts about certificates and keys.
var (
	CertificateExpiring = declare(Certificates, Kind{
		Code: "certificate_expiring", Severity: Critical, Impact: Advice, About: Certificate,
		Meaning: "an imported certificate expires in N days. From 14 days on, `certificate_ends_soon` sends a message",
		Remedy:  "import a new one",
	})
	CertificateExpired = declare(Certificates, Kind{
		Code: "certificate_expired", Severity: Critical, Impact: Outage, About: Certificate,
		Meaning: "a certificate expired",
		Remedy:  "import a new one, or fix what prevents its renewal",
	})
	CertificateNotYetValid = declare(Certificates, Kind{
		Code: "certificate_not_yet_valid", Severity: Critical, Impact: Outage, About: Certificate,
		Meaning: "a certificate is served before its time, because there is no other",
		Remedy:  "check the host's clock, or import one that is valid now",
	})
	NoCertificateFits = declare(Certificates, Kind{
		Code: "no_certificate_fits", Severity: Warning, Impact: Advice,
		Meaning: "no certificate is valid for the host of a site, so browsers refuse it",
		Remedy:  "name a certificate for that host in the site's `certificates`, or delete that line to have one ordered",
	})
	CertificateUnsuitable = declare(Certificates, Kind{
		Code: "certificate_unsuitable", Severity: Warning, Impact: Advice, About: Certificate,
		Meaning: "a backend's client certificate does not allow client authentication",
		Remedy:  "get one with `clientAuth`",
	})
	CertificateUnreadable = declare(Certificates, Kind{
		Code: "certificate_unreadable", Severity: Critical, Impact: ClientsSuffer,
		About:   Certificate,
		Meaning: "a certificate cannot be read",
		Remedy:  "import it again",
	})
	CertificateUnusable = declare(Certificates, Kind{
		Code: "certificate_unusable", Severity: Critical, Impact: ClientsSuffer,
		About: Certificate, WhileServing: true,
		Meaning: "this node cannot open the key of a certificate",
		Remedy:  "import it again; if that does not help, join the node again",
	})
	CertificateNotIssued = declare(Certificates, Kind{
		Code: "certificate_not_issued", Severity: Critical, Impact: ClientsSuffer,
		About:   Certificate,
		Meaning: "a certificate could not be ordered",
		Remedy:  "[read the CA's error](acme.md#when-an-order-fails)",
	})
	CertificateNotRenewed = declare(Certificates, Kind{
		Code: "certificate_not_renewed", Severity: Critical, Impact: Advice, About: Certificate,
		Meaning: "a certificate was not renewed",
		Remedy:  "[read the CA's error](acme.md#when-an-order-fails)",
	})
	PostQuantumNotIssued = declare(Certificates, Kind{
		Code: "post_quantum_not_issued", Severity: Warning, Impact: Advice, About: Certificate,
		Meaning: "the second certificate, with ML-DSA, could not be ordered or renewed",
		Remedy:  "[read the CA's error](acme.md#when-an-order-fails), or delete `post_quantum`",
	})
	CertificateUntrusted = declare(Certificates, Kind{
		Code: "certificate_untrusted", Severity: Warning, Impact: Advice, About: Certificate,
		Meaning: "a certificate is from a staging CA",
		Remedy:  "delete the staging `directory` from `acme`",
	})
	UserTokenExpiring = declare(Certificates, Kind{
		Code: "user_token_expiring", Severity: Warning, Impact: Advice,
		Meaning: "a user's token or client certificate is in the last quarter of its life, at most 30 days, or has expired within a week. Lifetimes below a day do not count",
		Remedy:  "make a new one, and revoke this one",
	})
	KeysNotReplaced = declare(Certificates, Kind{
		Code: "keys_not_replaced", Severity: Warning, Impact: Advice,
		Meaning: "the previous key of NODE still grants access to the cluster. It has missed a [key rotation](users.md#rotate-the-clusters-keys), or that has taken over a minute",
		Remedy:  "start the node, or remove it and replace the keys again",
	})
	ClusterCAExpiring = declare(Certificates, Kind{
		Code: "cluster_ca_expiring", Severity: Warning, Impact: Advice,
		Meaning: "the cluster's CA expires within a year",
		Remedy:  "`skein cluster rotate`",
	})
	RevocationListInvalid = declare(Certificates, Kind{
		Code: "revocation_list_invalid", Severity: Critical, Impact: ClientsSuffer, WhileServing: true,
		Meaning: "a [revocation list](authentication.md#client_certificates) is missing, unreadable or out of date. Certificates of its CA are refused, unless an earlier list is still valid",
		Remedy:  "install a new list",
	})
	RevocationListMissing = declare(Certificates, Kind{
		Code: "revocation_list_missing", Severity: Warning, Impact: Advice,
		Meaning: "the [revocation list](authentication.md#revocation) of a CA has left its file. The certificates that it has revoked stay refused",
		Remedy:  "put a current list of that CA into the file, or delete the CA from `ca`",
	})
)
