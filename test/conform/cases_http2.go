package conform

// The following are requests in HTTP/2, which the proxy has to translate for the origin.

const hidden = "GET /smuggled HTTP/1.1|Host: a||"

// h2Fields is a request of just these names and values.
func h2Fields(fields ...string) []frame { return []frame{{fields: fields}} }

func h2Request(method, authority, path string, more ...string) []frame {
	return h2Fields(append([]string{":method", method, ":scheme", "http", ":authority", authority, ":path", path}, more...)...)
}

func h2Get(more ...string) []frame { return h2Request("GET", "a", "/a", more...) }

func h2Post(body string, more ...string) []frame {
	return append(h2Request("POST", "a", "/a", more...), frame{data: body})
}

func h2Trailers(fields ...string) []frame { return append(h2Post("hello"), frame{fields: fields}) }

var http2Heads = []Case{
	{Level: Legal, Section: "9113 8.3.1", Name: "the authority becomes Host", frames: h2Get(), Want: "200", Sees: "GET /a HTTP/1.1|Host: a|!Transfer-Encoding"},
	{Level: Legal, Section: "9113 8.3.1", Name: "Host without an authority", frames: h2Fields(":method", "GET", ":scheme", "http", ":path", "/a", "host", "a"), Want: "200", Sees: "Host: a"},
	{Level: Legal, Section: "9113 8.3.1", Name: "Host and the same authority become one", frames: h2Get("host", "a"), Want: "200", Sees: "Host: a"},
	{Level: Should, Section: "9113 8.3.1", Name: "Host that differs from the authority is 400", frames: h2Get("host", "b"), Want: "400"},
	{Level: Must, Section: "9113 8.3.1", Name: "two Host fields without an authority", frames: h2Fields(":method", "GET", ":scheme", "http", ":path", "/a", "host", "a", "host", "b"), Want: "refused or 200", Sees: "Host: a"},
	{Level: Must, Section: "9113 8.3.1", Name: "neither Host nor an authority", frames: h2Fields(":method", "GET", ":scheme", "http", ":path", "/a"), Want: "refused"},
	{Level: Must, Section: "9113 8.3.1", Name: "a user in the authority", frames: h2Request("GET", "u@a", "/a"), Want: "refused"},
	{Level: Must, Section: "9113 8.3.1", Name: "a path in the authority", frames: h2Request("GET", "a/b", "/a"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "a line end in the authority", frames: h2Request("GET", "a|X: y", "/a"), Want: "refused"},
	{Level: Must, Section: "9113 8.3.1", Name: "a blank in the method", frames: h2Request("GET /smuggled", "a", "/a"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "a request in the method", frames: h2Request(hidden+"GET", "a", "/a"), Want: "refused"},
	{Level: Must, Section: "9113 8.3.1", Name: "a blank in the path", frames: h2Request("GET", "a", "/a HTTP/1.0"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "a line end in the path", frames: h2Request("GET", "a", "/a|X:y"), Want: "refused"},
	{Level: Must, Section: "9113 8.3.1", Name: "a URL as the path", frames: h2Request("GET", "a", "http://b/a"), Want: "refused"},
	{Level: Must, Section: "9113 8.3.1", Name: "an empty path", frames: h2Request("GET", "a", ""), Want: "refused"},
	{Level: Must, Section: "9113 8.3.1", Name: "a URL as the scheme changes no target", frames: h2Fields(":method", "GET", ":scheme", "http://b/smuggled?", ":authority", "a", ":path", "/a"), Want: "refused or 200", Sees: "GET /a HTTP/1.1|Host: a"},
	{Level: Must, Section: "9113 8.3", Name: "two paths", frames: h2Get(":path", "/b"), Want: "refused"},
	{Level: Must, Section: "9113 8.3", Name: "two authorities", frames: h2Get(":authority", "b"), Want: "refused"},
	{Level: Must, Section: "9113 8.3", Name: "an unknown pseudo-header", frames: h2Get(":x", "y"), Want: "refused"},
	{Level: Must, Section: "9113 8.3", Name: "a pseudo-header behind a field", frames: h2Fields(":method", "GET", ":scheme", "http", ":authority", "a", "x", "y", ":path", "/a"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "a request in a value", frames: h2Get("x", "y||"+hidden), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "LF in a value", frames: h2Get("x", "y\nz: 1"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "CR in a value", frames: h2Get("x", "y\rz: 1"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "NUL in a value", frames: h2Get("x", "y\x00z"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "a line end in a name", frames: h2Get("x: y|z", "1"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "a colon in a name", frames: h2Get("transfer-encoding:chunked", ""), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "a blank before a name", frames: h2Get(" x", "y"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "a capital in a name", frames: h2Get("X", "y"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.1", Name: "an empty name", frames: h2Get("", "y"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.2", Name: "Connection", frames: h2Get("connection", "x-forwarded-for"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.2", Name: "Keep-Alive", frames: h2Get("keep-alive", "timeout=5"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.2", Name: "Proxy-Connection", frames: h2Get("proxy-connection", "close"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.2", Name: "Upgrade", frames: h2Get("upgrade", "h2c"), Want: "refused"},
	{Level: Must, Section: "9113 8.2.2", Name: "TE of a coding", frames: h2Get("te", "gzip"), Want: "refused"},
	{Level: Legal, Section: "9113 8.2.2", Name: "TE of trailers", frames: h2Get("te", "trailers"), Want: "200"},
	{Level: Must, Section: "9113 8.2.3", Name: "cookies are joined", frames: h2Get("cookie", "a=1", "x", "y", "cookie", "b=2"), Want: "200", Sees: "Cookie: a=1; b=2"},
	{Level: Should, Section: "9110 17.10", Name: "other spellings of X-Forwarded-For do not pass", frames: h2Get("x_forwarded_for", "192.0.2.1", "x.forwarded.for", "192.0.2.1"), Want: "200 or refused", Sees: "!X_Forwarded_For|!X.Forwarded.For"},
	{Level: Must, Section: "9113 8.2.2", Name: "a response loses the fields of its connection", frames: h2Get(), Want: "200", Reply: "HTTP/1.1 200 OK|Connection: keep-alive|Keep-Alive: timeout=9|Proxy-Connection: keep-alive|Upgrade: h2c|TE: gzip|Transfer-Encoding: chunked||2|ok|0||", Gets: "!Connection|!Keep-Alive|!Proxy-Connection|!Upgrade|!TE|!Transfer-Encoding|>ok"},
}

var http2Bodies = []Case{
	{Level: Legal, Section: "9113 8.1", Name: "a body with a length", frames: h2Post("hello", "content-length", "5"), Want: "200", Sees: "Content-Length: 5|>hello"},
	{Level: Legal, Section: "9113 8.1", Name: "a body without a length", frames: h2Post("hello"), Want: "200", Sees: ">hello"},
	{Level: Legal, Section: "9113 8.1", Name: "an empty frame does not end a body", frames: append(h2Post("hel"), frame{}, frame{data: "lo"}, frame{}), Want: "200", Sees: ">hello"},
	{Level: Must, Section: "9113 8.1", Name: "a last chunk in a body is data", frames: h2Post("0||" + hidden), Want: "200"},
	{Level: Must, Section: "9113 8.1", Name: "the body of a GET is not a request", frames: append(h2Get(), frame{data: hidden}), Want: "200 or refused"},
	{Level: Must, Section: "9113 8.2.2", Name: "Transfer-Encoding", frames: h2Post("0||"+hidden, "transfer-encoding", "chunked"), Want: "refused"},
	{Level: Must, Section: "9113 8.1.1", Name: "a length without a body", frames: h2Request("POST", "a", "/a", "content-length", "5"), Want: "refused"},
	{Level: Must, Section: "9113 8.1.1", Name: "a body that is too short", frames: h2Post("hel", "content-length", "5"), Want: "refused"},
	{Level: Must, Section: "9113 8.1.1", Name: "too short, with an empty last frame", frames: append(h2Post("hel", "content-length", "5"), frame{}), Want: "refused"},
	{Level: Must, Section: "9113 8.1.1", Name: "too short, with trailers", frames: append(h2Post("hel", "content-length", "5"), h2Fields("x", "y")...), Want: "refused"},
	{Level: Must, Section: "9113 8.1.1", Name: "a body that is too long", frames: h2Post("hello"+hidden, "content-length", "5"), Want: "refused"},
	{Level: Must, Section: "9113 8.1.1", Name: "a frame beyond the length is not a request", frames: append(h2Post("hello", "content-length", "5"), frame{data: hidden}), Want: "refused or 204", Reply: "HTTP/1.1 204 No Content||"},
	{Level: Must, Section: "9113 8.1.1", Name: "nor is one beyond a length of 0", frames: h2Post(hidden, "content-length", "0"), Want: "refused or 204", Reply: "HTTP/1.1 204 No Content||"},
	{Level: Must, Section: "9113 8.1.1", Name: "two different lengths", frames: h2Post("hello", "content-length", "5", "content-length", "0"), Want: "refused"},
	{Level: Must, Section: "9110 8.6", Name: "two equal lengths are refused or become one", frames: h2Post("hello", "content-length", "5", "content-length", "5"), Want: "refused or 200", Sees: "Content-Length: 5|>hello"},
	{Level: Must, Section: "9110 8.6", Name: "a length with a sign", frames: h2Post("hello", "content-length", "+5"), Want: "refused"},
	{Level: Must, Section: "9110 8.6", Name: "a length that is 5 in 64 bits", frames: h2Post("hello", "content-length", "18446744073709551621"), Want: "refused"},
	{Level: Should, Section: "9113 8.1", Name: "trailers pass", frames: h2Trailers("x-sum", "7"), Want: "200", Sees: ">hello|$X-Sum: 7"},
	{Level: Should, Section: "9110 6.5.1", Name: "fields of a head do not pass as trailers", frames: h2Trailers("content-length", "0", "host", "b", "x-forwarded-for", "192.0.2.1"), Want: "200 or refused", Sees: "$!Content-Length|$!Host|$!X-Forwarded-For"},
	{Level: Must, Section: "9113 8.2.1", Name: "a request in a trailer", frames: h2Trailers("x", "y||"+hidden), Want: "refused"},
	{Level: Must, Section: "9113 8.1", Name: "a pseudo-header as a trailer", frames: h2Trailers(":path", "/b"), Want: "refused"},
	{Level: Must, Section: "9113 8.1", Name: "data behind trailers", frames: append(h2Trailers("x", "y"), frame{data: hidden}), Want: "refused"},
}
