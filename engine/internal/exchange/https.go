package exchange

import (
	"bytes"
	"cmp"
	"net/http"
	"net/netip"
	"strconv"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// againWithTLS is what is done with a request that is to come again with TLS.
var againWithTLS = plan.Action{Name: "https"}

var location = []byte("Location")

// toHTTPS says that a request is to come again with TLS. A proxy in front of us may have ended TLS already.
func (x *Exchange) toHTTPS(q *message.Request) bool {
	if x.Front.ToHTTPS == 0 || x.TLS || bytes.HasPrefix(q.Path, []byte(plan.ChallengePath)) && plan.HasOneReading(q) {
		return false
	}
	return x.Front.Trusted == nil || q.ForwardedProto() != "https" || !x.Front.Trusts(x.Peer.Addr())
}

// sendToHTTPS answers a request with its own address, by https.
func (x *Exchange) sendToHTTPS(q *message.Request) {
	g := x.g
	b := append(g.body[:0], "https://"...)
	if q.Host != nil {
		b = append(b, q.Host...)
	} else { // whom it is for, only the address says that it came to
		at, _ := netip.ParseAddrPort(string(q.Authority))
		b = appendHost(b, at.Addr())
	}
	if port := x.securePort(q); port != 443 {
		b = strconv.AppendUint(append(b, ':'), uint64(port), 10)
	}
	if string(q.Path) != "*" {
		b = append(b, q.Path...)
	}
	if q.Query != nil {
		b = append(append(b, '?'), q.Query...)
	}
	g.body = b
	status := cmp.Or(x.Front.TLS.RedirectStatus, http.StatusPermanentRedirect)
	message.Answer(&g.page, status, http.StatusText(status), 0, x.head)
	message.Add(&g.page, location, b)
	x.answerHere(&g.page, nil, nil, true)
}

// securePort is the port that the request in q is to come again to: the operator's, or the listener's. A client that has reached us by another
// port than the one we listen on came through a port mapping. It cannot reach the listener's own, and 443 is the best guess.
func (x *Exchange) securePort(q *message.Request) uint16 {
	if port := x.Front.TLS.RedirectPort; port != 0 {
		return port
	}
	if q.Host != nil && portOf(q) != x.Port {
		return 443
	}
	return x.Front.ToHTTPS
}

// portOf is the port that a request without TLS was sent to, as the client knows it.
func portOf(q *message.Request) uint16 {
	if len(q.Authority) == len(q.Host) {
		return 80
	}
	port := uint16(0)
	for _, d := range q.Authority[len(q.Host)+1:] {
		port = port*10 + uint16(d-'0') // its bounds were checked
	}
	return port
}

// appendHost writes an address as the host of a URL.
func appendHost(dst []byte, a netip.Addr) []byte {
	if a.Is4() {
		return a.AppendTo(dst)
	}
	return append(a.AppendTo(append(dst, '[')), ']')
}
