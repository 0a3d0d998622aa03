package verify

import (
	"path"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// ofResponses are the known differences in the headers and pages that clients get.
var ofResponses = []allowance{
	{draft.RelativeRedirect, absoluteLocation},
	{draft.ServerHeader, func(x *pairing) {
		x.theirs.removeElements("Server", func(v string) bool { return strings.HasPrefix(v, "nginx") || strings.HasPrefix(v, "openresty") })
	}},
	{draft.RedirectCache, func(x *pairing) {
		own := !x.theirs.served() && (x.theirs.status[0] != '2' || x.theirs.body == builtIn)
		if !x.nginx && own && !slices.Contains(x.ours.list("Cache-Control"), "no-cache") {
			x.theirs.removeElements("Cache-Control", func(v string) bool { return v == "no-cache" })
		}
	}},
	{draft.OwnPage, ownPage},
	{draft.Expires, func(x *pairing) {
		if x.nginx && x.theirs.has("Expires") && x.theirs.has("Cache-Control") { // Caches ignore it then.
			x.ignore("Expires")
		}
	}},
	{draft.StickyCookie, stickyCookie},
	{draft.Compression, compressionRules},
	{draft.FileHeaders, fileHeaders},
	{draft.FixedText, fixedText},
	{draft.Charset, func(x *pairing) {
		theirs, charset := x.theirs.contentType()
		if ours, _ := x.ours.contentType(); ours == theirs && charset != "" {
			x.ignore("Content-Type")
		}
	}},
	{draft.Realm, func(x *pairing) {
		if x.bothHave("Www-Authenticate") {
			x.ignore("Www-Authenticate")
		}
	}},
}

// ignore removes the headers in which the answers differ.
func (x *pairing) ignore(headers ...string) {
	for _, name := range headers {
		if x.theirs.has(name) != x.ours.has(name) || x.theirs.headers[name] != x.ours.headers[name] {
			delete(x.theirs.headers, name)
			delete(x.ours.headers, name)
		}
	}
}

func (x *pairing) bothHave(header string) bool { return x.theirs.has(header) && x.ours.has(header) }

// byProxies reports whether neither answer comes from a server.
func (x *pairing) byProxies() bool { return !x.theirs.served() && !x.ours.served() }

func absoluteLocation(x *pairing) {
	if x.theirs.headers["Location"] == x.ours.headers["Location"] {
		return
	}
	for _, a := range []answer{x.theirs, x.ours} {
		if to := a.headers["Location"]; strings.HasPrefix(to, "/") {
			a.headers["Location"] = strings.ToLower(x.url.String()) + to
		}
	}
}

func ownPage(x *pairing) {
	if !x.byProxies() {
		return
	}
	isOwn := func(a answer) bool { return a.body == builtIn || a.body == "" && !a.isFile() }
	if isOwn(x.theirs) && isOwn(x.ours) {
		x.ours.body = x.theirs.body
		x.ignore("Content-Type")
	}
	for _, name := range []string{"Allow", "Retry-After", "Proxy-Status"} {
		if !x.theirs.has(name) && x.ours.refuses() {
			x.ignore(name)
		}
	}
	x.ours.removeElements("Www-Authenticate", func(v string) bool { return v == `charset="UTF-8"` })
}

// stickyCookie leaves only the names of the cookies if skein has added one of its own.
func stickyCookie(x *pairing) {
	isPrivate := func(v string) bool { return v == "private" }
	if !x.bothHave("Set-Cookie") || !x.ours.served() || !slices.ContainsFunc(x.ours.list("Cache-Control"), isPrivate) {
		return
	}
	for _, a := range []answer{x.theirs, x.ours} {
		a.removeElements("Cache-Control", isPrivate)
		if strings.Contains(x.target, "cookie=") { // The server has set them, as the probe has asked.
			continue
		}
		cookies := strings.Split(a.headers["Set-Cookie"], nextCookie)
		for i, c := range cookies {
			cookies[i], _, _ = strings.Cut(c, "=")
		}
		a.headers["Set-Cookie"] = strings.Join(cookies, nextCookie)
	}
}

// ownTypeNames has skein's names for the types of standin.Types that it names differently.
var ownTypeNames = map[string]string{"application/javascript": "text/javascript", "image/x-icon": "image/vnd.microsoft.icon"}

const utf8Parameter = ";+charset=utf-8"

func fileHeaders(x *pairing) {
	if !x.byProxies() || !x.theirs.isFile() {
		return
	}
	x.ignore("Accept-Ranges")
	if x.bothHave("Etag") {
		x.ignore("Etag")
	}
	if x.theirs.refuses() { // It is a page for an error.
		x.ignore("Etag", "Last-Modified")
	}
	theirs, theirCharset := x.theirs.contentType()
	ours, ourCharset := x.ours.contentType()
	name, isNamed := strings.CutPrefix(x.theirs.body, fileText)
	inCopy := isNamed && theirs == standin.Types[strings.TrimPrefix(path.Ext(name), ".")]
	if own := ownTypeNames[theirs]; own != "" && own == ours {
		x.theirs.headers["Content-Type"], theirs = ours+theirCharset, ours
		if x.ours.has("Content-Encoding") { // A list of types that has skein's name covers it only there.
			x.ignore("Content-Encoding")
		}
	}
	isText := ours == "text/html" || ours == "text/plain"
	if !inCopy || theirs == ours && isText && theirCharset == "" && ourCharset == utf8Parameter {
		x.ignore("Content-Type")
	}
}

func fixedText(x *pairing) {
	if !x.byProxies() || x.theirs.isFile() || x.theirs.body != x.ours.body {
		return
	}
	theirs, theirCharset := x.theirs.contentType()
	ours, ourCharset := x.ours.contentType()
	p, _, _ := strings.Cut(x.target, "?")
	byEnding := theirs == standin.Types[strings.TrimPrefix(path.Ext(p), ".")] && isMadeUp(path.Base(p))
	untyped := ours == "text/plain" && (theirs == "" || theirs == "application/octet-stream")
	inUTF8 := theirs == ours && theirCharset == "" && ourCharset == utf8Parameter
	// nginx sends the type of an `add_header` behind its own, and browsers take the last.
	all := x.theirs.list("Content-Type")
	added := len(all) > 1 && strings.HasPrefix(all[len(all)-1], ours)
	if x.nginx && byEnding || untyped || inUTF8 || added {
		x.ignore("Content-Type")
	}
}

// isMadeUp reports whether the name of a file comes from the probes, and not from a configuration.
func isMadeUp(name string) bool { return largeType(name) != "" || name == "a.txt" }

// single are the request headers that nginx refuses to get twice, whatever its configuration says.
var single = []string{"Authorization", "Content-Range", "If-Match", "If-Modified-Since", "If-None-Match", "If-Range", "If-Unmodified-Since"}

// isMalformed reports whether the original has refused a probe only for repeating such a header.
func isMalformed(line, theirs string) bool {
	return strings.HasPrefix(theirs, "400") && slices.ContainsFunc(single, func(name string) bool {
		return strings.Count(strings.ToLower(line), " | "+strings.ToLower(name)+":") > 1
	})
}
