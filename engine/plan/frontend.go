package plan

import (
	"bytes"
	"net/netip"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/h1"
)

// Frontend is a set of listeners and what is done with what arrives there. Immutable but for its Stats.
type Frontend struct {
	Name      string
	Mode      config.Mode
	Listeners []config.Listener
	Backend   *Backend // of TCP mode, and when no route matches; nil: 404
	Timeouts  config.FrontendTimeouts
	MinRate   config.MinRate
	HTTP2     bool        // clients may speak it
	HTTP3     bool        // the same, where TLS ends
	Announces bool        // and they are told so
	Responses int         // of UDP: after which a flow ends; 0: any number
	Bandwidth *Bandwidth  // of TCP mode; nil: any speed
	Drop      config.Drop // what those see whom Denies is about
	Priority  int16       // of TCP mode, where servers are full: the lowest goes first
	Log       bool        // its requests and sessions are in the access log, if there is one
	Traced    bool        // its requests are parts of traces
	Caps      config.Caps
	Head      h1.Limits // of requests
	Limits    []*Limit  // of rates
	Places    *Limit    // of connections; nil: none
	Stats     *Stats
	Caches    bool // some of what is answered here may be stored

	UsesDestination bool // a route has a condition on it; to find it out takes a system call

	Trusted []*List // proxies whose X-Forwarded-For is believed
	Proxies []*List // proxies whose connections begin with a PROXY header

	Passages *Passages // before TLS ends, or instead of it; nil: none

	allow, deny []*List

	// ToHTTPS is the port that requests without TLS are sent to; 0: they are answered here. TLS says how TLS ends.
	ToHTTPS uint16
	TLS     *config.FrontendTLS // nil: nowhere

	routes   []route
	index    *index
	fallback *Action
	last     [2]*Action // of OPTIONS and TRACE that may go no further
}

// Scratch is a loop's working space for Route. Its zero value is ready.
type Scratch struct {
	q      *h1.Request
	client netip.Addr
	SNI    string // the name that the client asked for in TLS, in lower case; set before Route, as the two below
	Scheme string // "http" or "https"
	Port   uint16 // that the client connected to
	host   []byte // the request's host in lower case, without the dot of the root
	path   []byte // the request's as servers will read it: routes and conditions judge that
	room   []byte // for path
	query  []byte // room for a decoded query parameter
	lower  []byte // room for a value in lower case
	names  [256]byte
	found  [][]int32 // lists of routes, see index

	Destination netip.Addr // that the client connected to; set before Route if the frontend UsesDestination

	Mapped *Backend // where the Map of the route leads that Route has returned

	Certificate *Certificate // the client's; nil: none; set before Route, as the first are
}

// route is one compiled route: it matches when every test does.
type route struct {
	tests  []test
	action *Action
}

// Route returns what to do with a request. It never returns nil and allocates nothing once s has grown.
func (f *Frontend) Route(q *h1.Request, client netip.Addr, s *Scratch) *Action {
	if q.MaxForwards == 0 {
		if len(q.Method) == len("TRACE") {
			return f.last[1]
		}
		return f.last[0]
	}
	if len(f.routes) == 0 {
		return f.fallback
	}
	s.q, s.client = q, client.Unmap()
	s.setHost(q)
	if s.path = h1.PlainPath(q.Path, s.room); len(s.path) > 0 && len(q.Path) > 0 && &s.path[0] != &q.Path[0] {
		s.room = s.path
	}
	f.index.find(s, s.path)
next:
	for i := s.next(); i >= 0; i = s.next() {
		for _, matches := range f.routes[i].tests {
			if !matches(s) {
				continue next
			}
		}
		return f.routes[i].action
	}
	return f.fallback
}

// setHost notes whom a request is for.
func (s *Scratch) setHost(q *h1.Request) {
	s.host = append(s.names[:0], q.Host...)
	for i, c := range s.host {
		if 'A' <= c && c <= 'Z' {
			s.host[i] = c | 0x20
		}
	}
	s.host = bytes.TrimSuffix(s.host, []byte{'.'})
}
