package plan

import "net/netip"

// A route with nothing but a condition needs no byte from the client, and takes the connection
// after the frontend has terminated TLS. In a route that looks at the first bytes, a condition only
// narrows the clients.

// For returns the routes as they apply to one connection, which s describes.
func (ps *Passages) For(client netip.Addr, s *Scratch) Passages {
	own := *ps
	own.connection, s.client = s, client.Unmap()
	for _, i := range ps.byCondition {
		if p := &ps.list[i]; !p.needsSession && p.when(s) {
			own.list = ps.list[:i] // The routes after it cannot get the connection.
			break
		}
	}
	return own
}

// NeedsBytes reports whether a route has to see what the client sends first.
func (ps *Passages) NeedsBytes() bool {
	for i := range ps.list {
		if p := &ps.list[i]; p.readsBytes && ps.admits(p) {
			return true
		}
	}
	return false
}

// admits reports whether the condition of p holds. Without For, none does.
func (ps *Passages) admits(p *passage) bool {
	return p.when == nil || ps.connection != nil && p.when(ps.connection)
}

// ForSession returns the frontend for a connection that no route has taken by its first bytes:
// that of the first route whose condition holds, or else f.
func (f *Frontend) ForSession(client netip.Addr, s *Scratch) *Frontend {
	if f.Passages == nil {
		return f
	}
	s.client = client.Unmap()
	for _, i := range f.Passages.byCondition {
		if p := &f.Passages.list[i]; p.when(s) {
			return p.front
		}
	}
	return f
}

// TakesSessions reports whether ForSession can lead to a backend.
func (f *Frontend) TakesSessions() bool {
	return f.Backend != nil || f.Passages != nil && f.Passages.byCondition != nil
}
