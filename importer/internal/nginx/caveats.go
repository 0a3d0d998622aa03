package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

var (
	escapedValues = draft.Caveat{Why: "skein escapes a parameter, cookie or header in a redirect, so it cannot be a whole URL"}
	onlyLocation  = draft.Caveat{Why: "skein edits Location but not Refresh, and adds no scheme and host to a path"}
	halfClosed    = draft.Caveat{Why: "a connection counts until both sides have ended it; in nginx, until one has"}
	noErrorLog    = draft.Caveat{Why: "refusals are only in the access log, so fail2ban's filters for the error log find none", Way: "use the filter skein-auth, or `ban` in a `limit`"}
	commonName    = draft.Caveat{Why: "a server's certificate needs an alternative name; if it is refused, HTTP clients get 503 for 502"}
)

var (
	pathUse      = draft.Pattern(`\$\{?(document_)?uri\b`)
	clientsText  = draft.Pattern(`\$\{?(arg|cookie|http)_`)
	secureScheme = draft.Pattern(`(?i)^(https|grpcs)://`)
	passWithURI  = draft.Pattern(`://(unix:[^:]*:|[^/]*[^/:])/`)
)

func (r *reader) caveat(d directive, c draft.Caveat) {
	r.draft.Notes.AddCaveat(place(d), orElse(d.written, strings.Join(d.words, " ")), c)
}

// noteCaveats notes how a converted directive differs, where its own words show that.
func (r *reader) noteCaveats(d directive) {
	is := func(names ...string) bool { return slices.Contains(names, d.name()) }
	switch {
	case is("proxy_pass") && passWithURI().MatchString(d.arg(1)), is("rewrite") && (group().MatchString(d.arg(2)) || strings.Contains(d.arg(2), "$request_uri") && outside(d)):
		r.caveat(d, draft.KeptEscapes)
	case is("proxy_redirect") && d.arg(1) != "off":
		r.caveat(d, onlyLocation)
	case is("proxy_ssl_verify", "grpc_ssl_verify") && d.arg(1) == "on":
		r.caveat(d, commonName)
	case is("auth_basic_user_file", "limit_req"):
		r.caveat(d, noErrorLog)
	case is("location") && refusesBySlash(d):
		r.caveat(d, draft.FinalSlash)
	}
	if is("proxy_pass", "grpc_pass") && secureScheme().MatchString(d.arg(1)) || is("proxy_ssl") && d.arg(1) == "on" {
		r.caveat(d, draft.StrictServerTLS)
	}
	if is("add_header", "proxy_set_header", "proxy_pass", "return", "rewrite") && pathUse().MatchString(d.args()) {
		r.caveat(d, draft.SentPath)
	}
	redirects := is("return") && strings.HasPrefix(d.arg(1), "30") || is("rewrite") && outside(d)
	if redirects && clientsText().MatchString(strings.ReplaceAll(d.arg(2), "$http_host", "")) {
		r.caveat(d, escapedValues)
	}
}

// refusesBySlash reports whether a location refuses requests, and tells its path from the same with
// another final slash.
func refusesBySlash(l directive) bool {
	path := l.arg(len(l.words) - 1)
	return path != "/" && (l.arg(1) == "=" || strings.HasSuffix(path, "/")) &&
		(guards(l) || l.last("internal").name()+l.last("auth_basic_user_file").name() != "" || strings.HasPrefix(l.last("return").arg(1), "4"))
}
