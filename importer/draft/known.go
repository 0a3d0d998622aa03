package draft

import "time"

// This file is the one list of what differs after every import. The manual's table is made of it,
// the report has its caveats, and a comparison allows no difference without one of its codes.

// Code names a known difference that a comparison can meet.
type Code string

// The codes, in the order of the list.
const (
	NoServer          Code = "no_server"
	ClosedPort        Code = "closed_port"
	UnroutedName      Code = "unrouted_name"
	UnsetTimeout      Code = "unset_timeout"
	PortTimeout       Code = "port_timeout"
	Framing           Code = "framing"
	RequestID         Code = "request_id"
	ForwardingHeaders Code = "forwarding_headers"
	RepeatedValue     Code = "repeated_value"
	MappedAddress     Code = "mapped_address"
	FastCGIParameters Code = "fastcgi_parameters"
	ScriptPath        Code = "script_path"
	Malformed         Code = "malformed"
	ServerHeader      Code = "server_header"
	RelativeRedirect  Code = "relative_redirect"
	MissingFile       Code = "missing_file"
	Expires           Code = "expires"
	FileHeaders       Code = "file_headers"
	FixedText         Code = "fixed_text"
	Charset           Code = "charset"
	Realm             Code = "realm"
	Compression       Code = "compression"
	NoIndex           Code = "no_index"
	StickyCookie      Code = "sticky_cookie"
	MonitorLog        Code = "monitor_log"
	SeveralFaults     Code = "several_faults"
	UncountedDenial   Code = "uncounted_denial"
	ClientsChain      Code = "clients_chain"
	ClientsForwarding Code = "clients_forwarding"
	RealIP            Code = "real_ip"
	HostPort          Code = "host_port"
	DirectorySlash    Code = "directory_slash"
	IndexHeaders      Code = "index_headers"
	InternalHeaders   Code = "internal_headers"
	HiddenFile        Code = "hidden_file"
	ErrorPage         Code = "error_page"
	UpgradePage       Code = "upgrade_page"
	OwnPage           Code = "own_page"
	RedirectCache     Code = "redirect_cache"
	Shell             Code = "shell"
)

// Known is a kind of request, and what the original and skein do with it. Its texts are Markdown.
type Known struct {
	Code                     Code // It is empty if no comparison allows the difference by this entry.
	Request, Original, Skein string

	// Caveat is what the report says at a line that has the difference. With MustBeReported, a
	// comparison allows the difference only if the report has that.
	Caveat         Caveat
	MustBeReported bool
}

// UnsetTimeouts are skein's defaults that stay in force where the original sets no timeout. A
// comparison allows exactly these values, so it fails if a default changes without this list.
var UnsetTimeouts = Times{"connect": 5 * time.Second, "headers": 10 * time.Second, "idle": 75 * time.Second, "tunnel": time.Hour}

// KnownDifferences are in the order of the manual's table.
var KnownDifferences = []Known{
	{
		Request:  "a request whose server refuses the connection",
		Original: "fails it without `option redispatch` (HAProxy)",
		Skein:    "tries another server",
	},
	{
		Code:     NoServer,
		Request:  "a request for which no server can be reached",
		Original: "sends 502 or 504, or 500 for `auth_request` (nginx). Closes the connection if the backend has `mode tcp` (HAProxy)",
		Skein:    "sends 503. It tries at most 11 servers, and never ejects the last one",
	},
	{
		Code:     ClosedPort,
		Request:  "a connection to a frontend without any server",
		Original: "accepts it, and sends 503 (HAProxy)",
		Skein:    "does not listen",
		Caveat:   NoListener, MustBeReported: true,
	},
	{
		Code:     UnroutedName,
		Request:  "a TLS connection to pass through, whose name has no backend",
		Original: "closes it",
		Skein:    "sends an alert, and then closes it",
	},
	{
		Code:     UnsetTimeout,
		Request:  "a wait for which your files set no timeout",
		Original: "has no limit or that of `timeout client` (HAProxy), or 60 s (nginx)",
		Skein: "waits " + Duration(UnsetTimeouts["connect"]) + " for a server to connect, " + Duration(UnsetTimeouts["headers"]) + " for a request's headers, and " +
			Duration(UnsetTimeouts["idle"]) + " for the next request. A WebSocket of a site may be idle for " + Duration(UnsetTimeouts["tunnel"]) +
			". An unset `timeout client` or `timeout server` becomes " + Duration(MostTime),
	},
	{
		Request:  "a pause of a server, or of a client",
		Original: "has a timeout for each direction (nginx)",
		Skein:    "has the longer one for both",
	},
	{
		Code:     PortTimeout,
		Request:  "a client of a port whose servers or locations have different timeouts",
		Original: "applies that of each (nginx)",
		Skein:    "applies the longest",
		Caveat:   LargestOfPort, MustBeReported: true,
	},
	{
		Code:     Framing,
		Request:  "any request or response",
		Original: "has its own `Date`, `Connection`, `Keep-Alive`, and framing of the body",
		Skein:    "may send a `Content-Length` for chunks, or the reverse",
	},
	{
		Code:     RequestID,
		Request:  "a request that gets an ID",
		Original: "makes its own",
		Skein:    "makes 32 hexadecimal digits",
	},
	{
		Code:     ForwardingHeaders,
		Request:  "any request to a server",
		Original: "adds forwarding headers only on request. nginx sends HTTP/1.0 by default, and no TLS name",
		Skein:    "sends HTTP/1.1 with `X-Forwarded-For` and `X-Forwarded-Proto`, and a server's DNS name",
	},
	{
		Code:     RepeatedValue,
		Request:  "a request to which two lines add the same header and value",
		Original: "sends both",
		Skein:    "may send one",
	},
	{
		Code:     MappedAddress,
		Request:  "a request from an IPv4 client to an IPv6 socket",
		Original: "writes `::ffff:192.0.2.1`",
		Skein:    "writes `192.0.2.1`",
	},
	{
		Code:     FastCGIParameters,
		Request:  "a request to a FastCGI server",
		Original: "sends the listed parameters (nginx)",
		Skein:    "sends all usual ones and always the query, but no `Upgrade` and no unverified `REMOTE_USER`. `SCRIPT_NAME`, `DOCUMENT_URI` and `PATH_TRANSLATED` follow from the script that runs",
	},
	{
		Code:     ScriptPath,
		Request:  "a request for which the files derive `SCRIPT_NAME` or `PATH_INFO` in their own way",
		Original: "sends those values (nginx)",
		Skein:    "derives them from the script that runs",
		Caveat:   FoundScript, MustBeReported: true,
	},
	{
		Request:  "a request that is balanced",
		Original: "has its own order and hash, which is of a /24 for `ip_hash`",
		Skein:    "may choose another server, with the same weights. A key or an address keeps its server",
		Caveat:   OwnHash,
	},
	{
		Request:  "a protected path in another letter case, such as `/ADMIN`",
		Original: "passes it to the server",
		Skein:    "applies the [access rule](access-rules.md#letter-case), unless its expression names a capital",
	},
	{
		Request:  "a header with `_` or `.` in its name",
		Original: "drops it (nginx)",
		Skein:    "passes it on, except to FastCGI. `set` and `remove` cover these spellings",
	},
	{
		Code:     Malformed,
		Request:  "`TRACE`, a missing `Host`, or a malformed request line, line end, `Host`, `Range`, chunk, WebSocket handshake or HTTP/2 frame",
		Original: "has its own rules",
		Skein:    "may accept it, ignore it, or refuse it with another status and without a site's headers",
	},
	{
		Code:     ServerHeader,
		Request:  "a response with `Server`, `Date`, `Refresh` or `X-Accel-*`",
		Original: "replaces, edits or hides them (nginx)",
		Skein:    "passes them on. It obeys `X-Accel-Expires`, and `X-Accel-Redirect` to an `internal` location",
	},
	{
		Code:     RelativeRedirect,
		Request:  "a request that `return`, `rewrite` or `proxy_redirect` sends to a path",
		Original: "adds scheme and host (nginx)",
		Skein:    "sends the path",
	},
	{
		Request:  "a path with escapes that `proxy_pass` or `rewrite` changes",
		Original: "decodes `%2F`, `%40` and others (nginx)",
		Skein:    "keeps them",
		Caveat:   KeptEscapes,
	},
	{
		Request:  "a request with `redirect scheme`",
		Original: "keeps the port of `Host` (HAProxy)",
		Skein:    "leaves it out",
	},
	{
		Request:  "a request from a trusted proxy, with `forwardfor if-none`",
		Original: "adds no address",
		Skein:    "adds the proxy's",
	},
	{
		Code:     MissingFile,
		Request:  "a POST, or another method than GET and HEAD, to a missing file",
		Original: "sends 404 (nginx)",
		Skein:    "sends 405",
		Caveat:   FileStatuses,
	},
	{
		Code:     Expires,
		Request:  "a request with `expires`",
		Original: "sets `Expires` and `Cache-Control` (nginx)",
		Skein:    "sets `Cache-Control`, which overrides `Expires`",
	},
	{
		Code:     FileHeaders,
		Request:  "a file",
		Original: "has its own `ETag` and `Accept-Ranges`, and the type of `mime.types` (nginx)",
		Skein:    "has its own, and [its own types](php-and-files.md#static-files), such as `text/javascript`. It declares pages and texts as UTF-8",
	},
	{
		Code:     FixedText,
		Request:  "a fixed text",
		Original: "takes the type from the ending of the path, or from `default_type` (nginx)",
		Skein:    "takes the ending from the location, and sends `text/plain` in UTF-8 for `application/octet-stream` or no type",
	},
	{
		Code:     Charset,
		Request:  "a response with another `charset` than UTF-8, or one that differs by location",
		Original: "adds it to the type (nginx)",
		Skein:    "does not add it",
		Caveat:   OwnCharset, MustBeReported: true,
	},
	{
		Code:     Realm,
		Request:  "a login whose list of users has several realms",
		Original: "names that of its line",
		Skein:    "names the first",
		Caveat:   FirstRealm, MustBeReported: true,
	},
	{
		Code:     Compression,
		Request:  "a request that may be cached or compressed",
		Original: "has its own rules",
		Skein:    "follows [the rules for shared caches](content.md#what-is-stored) and [for compression](content.md#compression). It compresses no image, always names `Accept-Encoding` in `Vary`, and marks an `ETag` in its own way",
	},
	{
		Code:     NoIndex,
		Request:  "a directory without an `index`",
		Original: "sends 403, or its own layout of the list (nginx)",
		Skein:    "may send 404, or has another layout",
		Caveat:   FileStatuses,
	},
	{
		Request:  "`$uri` in a header or text",
		Original: "has the resolved and decoded path, after `rewrite` and `index` (nginx)",
		Skein:    "has the path that the client has sent",
		Caveat:   SentPath,
	},
	{
		Request:  "a parameter or header in a redirect or text",
		Original: "inserts it as it is",
		Skein:    "[escapes it](values.md#variables), so it cannot choose the site",
	},
	{
		Request:  "`$proxy_protocol_addr` without a PROXY header",
		Original: "is empty (nginx)",
		Skein:    "is the client's address",
	},
	{
		Request:  "`$server_port` behind a PROXY header",
		Original: "is the listener's (nginx)",
		Skein:    "is the header's",
	},
	{
		Code:     StickyCookie,
		Request:  "a request with a sticky cookie",
		Original: "removes it with `indirect`, and sets `HttpOnly` on request (HAProxy)",
		Skein:    "passes it on, adds `Cache-Control: private`, and sets `HttpOnly` unless you write `http_only = false`",
	},
	{
		Request:  "a TLS client without ECDHE, or without AES-GCM and ChaCha20",
		Original: "may accept it",
		Skein:    "needs [`profile = \"old\"`](certificates.md#tls_options), and has no DHE",
	},
	{
		Code:     MonitorLog,
		Request:  "a request for `monitor-uri`",
		Original: "does not log it (HAProxy)",
		Skein:    "logs it",
	},
	{
		Request:  "a request that fails",
		Original: "writes to `error_log` (nginx)",
		Skein:    "has the cause in the [access log](logging.md)",
	},
	{
		Request:  "a TLS client without a known name, on a site with RSA and ECDSA certificates",
		Original: "chooses by the client's ciphers (nginx)",
		Skein:    "sends the first. Import both under one name",
	},
	{
		Request:  "a request to a server whose verified certificate has only a common name",
		Original: "accepts it",
		Skein:    "needs an alternative name",
	},
	{
		Request:  "a request to a server that renegotiates TLS 1.2, as IIS may, or whose certificate is malformed",
		Original: "passes it on",
		Skein:    "[fails it](config-backend.md#tls-to-servers), even with `verify = false`",
		Caveat:   StrictServerTLS,
	},
	{
		Request:  "a TCP connection that one side ends",
		Original: "closes both directions (nginx)",
		Skein:    "passes the end on, and counts the connection until both have ended",
	},
	{
		Request:  "`CONNECT`, or `Expect` for a response without a server",
		Original: "sends 405, or `100 Continue` first (nginx)",
		Skein:    "sends 501, or the response at once",
	},
	{
		Request:  "several requests on one HTTP/2 connection",
		Original: "orders them by their weights (nginx)",
		Skein:    "has [its own order](http2.md)",
	},
	{
		Request:  "a client's first request",
		Original: "gets a new connection to its server (HAProxy's `http-reuse safe`)",
		Skein:    "may get an idle one",
	},
	{
		Request:  "a server that fails requests but counts as up",
		Original: "keeps its share",
		Skein:    "may give it [one request a second](../handbook/server-failures.md#lagging-servers)",
	},
	{
		Request:  "a health check",
		Original: "sends HTTP/1.0 by default, and fails `redis-check` or `mysql-check` if the login is refused (HAProxy)",
		Skein:    "sends HTTP/1.1 with `Host`, and [accepts that refusal](config-servers.md#database-checks)",
	},
	{
		Request:  "a health check that the one writer of a database refuses, since it has no connection left",
		Original: "takes the server down (HAProxy)",
		Skein:    "[keeps it and its sessions](config-servers.md#database-checks), and raises an alarm",
	},
	{
		Request:  "a path with `//`, `..` or needless escapes",
		Original: "compares it as sent (HAProxy) or resolved (nginx)",
		Skein:    "treats it like the resolved path, or [refuses it](access-rules.md). Rules about such spellings are kept",
	},
	{
		Request:  "a path with another final slash than a rule has, or HEAD where a rule has GET",
		Original: "does not apply the rule",
		Skein:    "[applies it](access-rules.md#interpretations-of-a-path)",
		Caveat:   FinalSlash,
	},
	{
		Request:  "a header with commas",
		Original: "compares each part (HAProxy's `hdr`)",
		Skein:    "does so only for lists such as `Accept`, and not for `User-Agent`",
	},
	{
		Request:  "a repeated header, cookie or parameter",
		Original: "compares one value, or any",
		Skein:    "refuses it if an access rule refuses any value",
	},
	{
		Code:     SeveralFaults,
		Request:  "a request with several faults",
		Original: "sends the status of its first check",
		Skein:    "may send another's",
	},
	{
		Code:     UncountedDenial,
		Request:  "a request that `deny` refuses",
		Original: "counts it for `limit_req` (nginx)",
		Skein:    "does not count it",
	},
	{
		Code:     ClientsChain,
		Request:  "a client's `X-Forwarded-For`",
		Original: "passes it on",
		Skein:    "replaces it, unless the client is [`trusted`](config-lists.md#list)",
		Caveat:   ProxyInFront, MustBeReported: true,
	},
	{
		Code:     ClientsForwarding,
		Request:  "a client's other `X-Forwarded-*`, `Forwarded` and `X-Real-IP`",
		Original: "passes them on",
		Skein:    "removes them, unless the client is [`trusted`](config-lists.md#list)",
	},
	{
		Code:     RealIP,
		Request:  "a request from a proxy to a port whose servers have different `real_ip` settings",
		Original: "applies those of each (nginx)",
		Skein:    "finds the client in one way",
		Caveat:   OneRealIP, MustBeReported: true,
	},
	{
		Request:  "several addresses in `X-Real-IP`, with address rules",
		Original: "uses the first line (nginx)",
		Skein:    "400",
	},
	{
		Request:  "a header that some location sets to `$remote_user`",
		Original: "passes the client's on in other locations",
		Skein:    "[removes it](access-rules.md#identity-headers) on the whole port. `--verify` reports it",
	},
	{
		Code:     HostPort,
		Request:  "a `Host` with a port or capitals",
		Original: "has `$host` in lower case, without the port (nginx)",
		Skein:    "passes it on. A route's `host` matches every port",
		Caveat:   HostCase,
	},
	{
		Request:  "a `Host` with a port or final dot",
		Original: "does not match `hdr(host) a.test` (HAProxy)",
		Skein:    "matches it to choose a backend or to refuse, but not to admit, as in `deny unless`",
	},
	{
		Request:  "a `Host` in another case",
		Original: "compares it exactly without `-i` (HAProxy)",
		Skein:    "ignores the case",
	},
	{
		Request:  "`$arg_x` or `$cookie_x` in a hash, a log or a map to backends",
		Original: "ignores the name's case, and decodes nothing (nginx)",
		Skein:    "needs the exact name, and decodes a parameter",
	},
	{
		Code:     DirectorySlash,
		Request:  "a directory without its final slash",
		Original: "redirects every method (nginx)",
		Skein:    "redirects GET and HEAD, perhaps without `add_header`. Others get 405",
	},
	{
		Request:  "a directory's `index` program, with FastCGI on another host",
		Original: "runs it (nginx)",
		Skein:    "[may run the front controller](php-and-files.md#fastcgi-to-servers)",
	},
	{
		Code:     IndexHeaders,
		Request:  "a missing file in a location whose `index` is a program",
		Original: "sends 404 with the headers of that location (nginx)",
		Skein:    "may send those of the program's location",
	},
	{
		Code:     InternalHeaders,
		Request:  "a client's request for an `internal` location",
		Original: "sends 404 with the headers of that location (nginx)",
		Skein:    "may send it without them",
	},
	{
		Request:  "a missing program, with FastCGI on another host",
		Original: "checks its own disk for `try_files` (nginx)",
		Skein:    "may leave the 404 to that server",
	},
	{
		Code:     HiddenFile,
		Request:  "PHP source, or a name that begins with a dot",
		Original: "sends the file (nginx)",
		Skein:    "[refuses it](php-and-files.md#what-clients-get) with 403 or 404, or passes the request to `otherwise`",
	},
	{
		Code:     ErrorPage,
		Request:  "a request that a server's `if` refuses, or that has passed an `error_page` already",
		Original: "may send its built-in page (nginx)",
		Skein:    "sends the `error_page`",
	},
	{
		Code:     UpgradePage,
		Request:  "a WebSocket handshake that fails",
		Original: "may fetch its `error_page` from a server (nginx)",
		Skein:    "sends its own page",
	},
	{
		Code:     OwnPage,
		Request:  "a request that the balancer itself refuses or redirects",
		Original: "sends its built-in page",
		Skein:    "sends its own, and may add `Allow`, `Retry-After`, `Proxy-Status`, and a charset to `WWW-Authenticate`",
	},
	{
		Code:     RedirectCache,
		Request:  "a request that gets a temporary redirect or a built-in page",
		Original: "adds `Cache-Control: no-cache` (HAProxy)",
		Skein:    "does not add it",
	},
	{
		Code:     Shell,
		Request:  "a script with `\\|`, `;`, `&&`, `>` or a final `&`",
		Original: "passes these on as arguments (keepalived 2), or starts a shell (earlier)",
		Skein:    "starts a shell; a check loses the final `&`",
		Caveat:   ShellLine, MustBeReported: true,
	},
	{
		Request:  "a `notify` script",
		Original: "passes the priority after all weights, and runs only STOP when it stops (keepalived)",
		Skein:    "passes the written priority, and runs BACKUP first if it hands a VIP over",
	},
}
