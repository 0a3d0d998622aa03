package proxy

import (
	"slices"

	"github.com/skeinlb/skein/engine/internal/exchange"
)

// h2AtServers bounds the requests of one connection, with those that were reset and on which servers still work. A client may cancel all of its streams
// and open as many new ones at once, as browsers do when the user leaves a page.
const h2AtServers = 2 * h2Streams

// cancel tells the HTTP/1.1 server of a stream that was reset that nobody waits for it, by closing our direction. Many servers go on working all the same. So
// the request counts, for this client and for the server's max_connections, until the server answers or closes, or its response timeout has passed.
func (m *h2conn) cancel(x *exchange.Exchange) {
	s, ok := x.To().(*server)
	if !ok || s.state != serverWaiting || s.full || s.failed || s.ended || s.readable && !s.rests() {
		return
	}
	s.state, s.canceledBy = serverCanceled, m
	m.canceled = append(m.canceled, s)
	m.w.closeWrite(&s.conn)
	m.w.loop.SetTimer(&s.timer, m.w.loop.Now()+int64(x.Backend().Timeouts.Response))
}

// endCanceled stops counting s for the client that has reset its request.
func (s *server) endCanceled() {
	m := s.canceledBy
	i := slices.Index(m.canceled, s)
	m.canceled, s.canceledBy = slices.Delete(m.canceled, i, i+1), nil
}
