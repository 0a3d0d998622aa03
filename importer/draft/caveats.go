package draft

// Caveat is a difference that many lines of a file may have. The report names it at one of them.
type Caveat struct{ Why, Way string }

// Both readers, or the comparison, know these caveats.
var (
	KeptEscapes = Caveat{
		Why: "wherever nginx changes a path, it decodes escapes such as %2F and %40; skein keeps them",
		Way: "check servers that need / in the place of %2F",
	}
	SentPath    = Caveat{Why: "$uri is the path as the client has sent it; nginx decodes and resolves it"}
	SingleSlash = Caveat{Why: "the server gets the path with one leading slash; nginx sends two"}
	FinalSlash  = Caveat{Why: "what a location refuses, skein also refuses with or without its path's final slash"}
	HostCase    = Caveat{
		Why: "servers get Host in the client's spelling; nginx writes $host in lower case",
		Way: "`rewrite { host = \"${host}\" }` in a route does that too",
	}
	FileStatuses = Caveat{
		Why: "a POST to a missing file may get 405 for 404, and a directory without an index 404 for 403",
	}
	OwnHash = Caveat{Why: "skein has its own hash, so a client or key may move to another server once"}

	ServedFiles = Caveat{
		Why: "every node needs the directory, readable by every user. skein sends no PHP source, " +
			"no file whose name begins with a dot, and nothing that a link leads to outside the root",
		Way: "`dot_files` and `links` in the `files` block permit the last two",
	}
	anyRate = Caveat{
		Why: "`min_rate` is off, because the original has no such limit",
		Way: "delete it to protect against slow POSTs and slow reads, unless clients keep uploads open with few bytes",
	}
	FirstLocationLogs = Caveat{Why: "a request keeps the logs of its first location when `try_files`, `index` or `error_page` hands it on"}
	CombinedLog       = Caveat{Why: "the lines have no user name, and the size of a response includes its headers"}

	ProxyInFront = Caveat{Why: "skein replaces a client's X-Forwarded-For: behind a CDN or proxy, write its addresses into `trusted`"}

	StrictServerTLS = Caveat{
		Why: "skein cannot use a server that renegotiates TLS 1.2, as IIS may, or whose certificate is malformed",
		Way: "try a request to each server before the switch",
	}
	OwnCharset = Caveat{
		Why: "skein adds no charset to scripts, styles and the responses of servers, and declares its other text files as UTF-8",
		Way: "set Content-Type in `response_headers`",
	}
	FoundScript = Caveat{
		Why: "SCRIPT_NAME is the path of the script that runs, and PATH_INFO what follows it",
		Way: "`params` in the `fastcgi` block sets other values",
	}
	OneRealIP = Caveat{
		Why: "skein finds the client's address in one way for a whole port, and the `real_ip` settings differ here",
		Way: "write the same `set_real_ip_from` and `real_ip_header` for all servers of the port, and import again",
	}
	NoListener    = Caveat{Why: "it has no server, so its port stays closed; haproxy responds with 503 there"}
	FirstRealm    = Caveat{Why: "all logins with this list of users have the realm of the first"}
	LargestOfPort = Caveat{Why: "skein has one value for a whole port, which is the largest of its servers and locations"}
	ShellLine     = Caveat{
		Why: "it runs as a shell would run it, as in keepalived before 2.0; later versions pass |, ;, > and & on as arguments",
		Way: "if your keepalived is 2.0 or later, check the command in node.hcl",
	}

	SmallBodies = Caveat{
		Why: "skein compresses only bodies of 1 KiB or more, and by its own rules",
		Way: "`compression_minimum` sets the size",
	}
)

// routine are the caveats that most imports have, and that seldom matter.
var routine = []Caveat{HostCase, FileStatuses, OwnHash, ServedFiles, CombinedLog, FirstLocationLogs, SmallBodies, ProxyInFront, StrictServerTLS, anyRate}

// AddCaveat notes c at a line, unless the file of that line has it already. ProxyInFront concerns
// nearly every file, so a report has it once.
func (n *Notes) AddCaveat(at Place, what string, c Caveat) {
	inFile := Note{Place: Place{File: at.File}, Why: c.Why}
	if c == ProxyInFront {
		inFile.Place = Place{}
	}
	if !n.seen[inFile] {
		n.Add(Note{Place: at, Kind: Changed, What: what, Why: c.Why, Way: c.Way})
		n.seen[inFile] = true
	}
}
