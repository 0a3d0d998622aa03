package replay

import "net/http"

// methodAfter returns the method with which clients follow a redirect (Fetch Standard, 4.4).
func methodAfter(status int, method string) string {
	if status == http.StatusSeeOther && method != "HEAD" || status < http.StatusSeeOther && method == "POST" {
		return "GET"
	}
	return method
}

// brokenBy returns why a redirect with that status fails the request of o, or "".
func (o *outcome) brokenBy(status int) string {
	switch {
	case status/100 != 3:
	case o.upgrade:
		return "which a WebSocket does not follow"
	case o.preflight:
		return "which a CORS preflight does not follow"
	case methodAfter(status, o.method) != o.method:
		return "which turns their " + o.method + " into a GET (307 and 308 do not)"
	}
	return ""
}

// breaksByRedirect reports whether a new redirect fails a request that has worked with the status
// got. A server answers a form that it has accepted with 302 or 303.
func (c *Change) breaksByRedirect(was, is *outcome, got int) bool {
	accepted := was.method == "POST" && (got == http.StatusFound || got == http.StatusSeeOther)
	worked := got < 400 && was.brokenBy(was.status) == "" && (accepted || was.brokenBy(got) == "")
	return worked && is.brokenBy(is.status) != "" && !c.audience.isScanner(was)
}
