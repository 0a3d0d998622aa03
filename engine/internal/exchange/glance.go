package exchange

import (
	"bytes"
	"net/netip"

	"github.com/skeinlb/skein/internal/tail"
)

// Glance is what is known of an exchange that goes on, for people who look. Its texts are copies.
type Glance struct {
	Doing  string     // "queued", "connecting", "waiting", "answering", "tunnel"
	Client netip.Addr // whom a trusted proxy names; the zero one: the peer itself
	Method string     // of the request, as are the following; "": not known any more
	Host   string
	Path   string // without the query, in which secrets may be
}

// Glance looks at x. Nothing is noted of a request for it: what the access log will say is at hand, or else what may have to be sent again.
func (x *Exchange) Glance() Glance {
	g := Glance{Doing: x.doing()}
	if x.addr != x.Peer.Addr() {
		g.Client = x.addr
	}
	var method, target, host []byte
	if r := &x.rec; r.text != nil {
		text := r.text
		method, target, host = r.part(0, &text), r.part(1, &text), r.part(2, &text)
	} else if x.Body.kept() != nil {
		line, rest, _ := bytes.Cut(x.Body.kept(), []byte("\r\n"))
		method, line, _ = bytes.Cut(line, []byte{' '})
		target, _, _ = bytes.Cut(line, []byte{' '})
		for field := range bytes.Lines(rest) {
			if begins(field, "host:") {
				host = bytes.TrimSpace(field[len("host:"):])
				break
			}
		}
	}
	target, _, _ = bytes.Cut(target, []byte{'?'})
	g.Method, g.Host, g.Path = tail.Visible(method), tail.Visible(host), tail.Visible(target)
	return g
}

// doing says in a word how far x has come.
func (x *Exchange) doing() string {
	switch {
	case x.Attempt.queued():
		return "queued"
	case x.stage == connecting:
		return "connecting"
	case x.stage == tunnel:
		return "tunnel"
	case x.answered:
		return "answering"
	}
	return "waiting"
}

// On are the names of the backend and of the server that x has been given; "": none.
func (x *Exchange) On() (backend, server string) {
	if x.Backend() != nil {
		backend = x.Backend().Name
	}
	if x.Attempt.server() != nil {
		server = x.Attempt.server().Name
	}
	return backend, server
}
