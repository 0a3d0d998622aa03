package admission

import (
	"bytes"
	"cmp"
	"net/http"
	"net/netip"
	"strconv"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// ToHTTPS is the action of a request that is redirected to https. It has no pages and no rules.
var ToHTTPS = &plan.Action{Name: "https"}

// needsTLS reports whether a request must come again with TLS. A trusted proxy may have ended TLS.
func (v *Verdict) needsTLS(f *plan.Frontend, c *Connection, q *h1.Request) bool {
	if f.ToHTTPS == 0 || c.TLS || v.Scheme == "https" {
		return false
	}
	return !bytes.HasPrefix(q.Path, []byte(plan.ChallengePath)) || !plan.HasOneReading(q)
}

// redirectToTLS makes v a redirect to the request's own URL with https.
func (v *Verdict) redirectToTLS(f *plan.Frontend, c *Connection, q *h1.Request) {
	v.Reason, v.Action = NeedsTLS, v.Take(ToHTTPS)
	v.Status = cmp.Or(f.TLS.RedirectStatus, http.StatusPermanentRedirect)
	b := append(v.Location[:0], "https://"...)
	if q.Host != nil {
		b = append(b, q.Host...)
	} else { // The authority is then the address that the request came to.
		at, _ := netip.ParseAddrPort(string(q.Authority))
		b = appendHost(b, at.Addr())
	}
	if port := securePort(f, c, q); port != 443 {
		b = strconv.AppendUint(append(b, ':'), uint64(port), 10)
	}
	if string(q.Path) != "*" {
		b = append(b, q.Path...)
	}
	if q.Query != nil {
		b = append(append(b, '?'), q.Query...)
	}
	v.Location = b
}

// securePort returns the port of the redirect: the operator's, or the listener's. A client that has
// used another port than the listener's came through a port mapping, and 443 is the best guess.
func securePort(f *plan.Frontend, c *Connection, q *h1.Request) uint16 {
	if port := f.TLS.RedirectPort; port != 0 {
		return port
	}
	if q.Host != nil && portOf(q) != c.Port {
		return 443
	}
	return f.ToHTTPS
}

// portOf returns the port to which the client has sent a request without TLS.
func portOf(q *h1.Request) uint16 {
	if len(q.Authority) == len(q.Host) {
		return 80
	}
	port := uint16(0)
	for _, d := range q.Authority[len(q.Host)+1:] {
		port = port*10 + uint16(d-'0') // The parser has checked the digits and the range.
	}
	return port
}

// appendHost appends an address as the host of a URL.
func appendHost(dst []byte, a netip.Addr) []byte {
	if a.Is4() {
		return a.AppendTo(dst)
	}
	return append(a.AppendTo(append(dst, '[')), ']')
}
