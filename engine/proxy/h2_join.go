package proxy

import "github.com/skeinlb/skein/engine/internal/exchange"

// HTTP/2 brings an upload in frames of 16 KiB. Passed on one by one, each would cost a system call,
// a packet and a wake-up of the server. So the frames that one turn reads are joined.

// joinFrom is the least piece that waits for the next ones.
const joinFrom = 4 << 10

// joins reports whether a piece of n bytes waits in the buffer of s until the turn has read all. A
// slow upload has no next piece, and would only pay for the copy. A tunnel's last message must
// not be lost to a reset behind it.
func (s *h2stream) joins(n int) bool {
	m := s.m
	if n < joinFrom || !m.bulk || !m.c.arriving || m.joining != nil || s.tunnel.open {
		return false
	}
	if s.body.in == nil {
		s.body.in = m.w.bufs.Get(exchange.LargeBuffer)
	}
	m.joining = s
	return true
}

// passJoined passes on what has been joined. That may end the connection.
func (m *h2conn) passJoined() {
	if s := m.joining; s != nil {
		m.joining = nil
		s.Resume()
		s.Settle()
	}
}
