package proxy

import (
	"github.com/skeinlb/skein/engine/internal/h2"
	"github.com/skeinlb/skein/engine/internal/sendq"
	"github.com/skeinlb/skein/engine/loop"
)

// meter implements h2.Meter for the connections of a loop.
type meter struct{ loop *loop.Loop }

func (m meter) Now() int64 { return m.loop.Now() }

// Unsent asks the socket of a body's receiver, because the kernel takes megabytes for one that
// reads nothing. A receiver that is a stream itself takes only what its own window allows.
func (meter) Unsent(s *h2.Stream) int {
	switch s := s.Owner.(type) {
	case *h2stream:
		if s.x != nil {
			if to, ok := s.x.To().(*server); ok {
				return to.unsent()
			}
		}
	case *call:
		if s.x != nil {
			if to, ok := s.x.Asker().(*client); ok {
				return to.unsent()
			}
		}
	}
	return 0
}

// unsent returns how many bytes have been written to c, and have not left this host.
func (c *conn) unsent() int { return len(c.pend) - c.off + sendq.Unsent(c.fd) }

// boundServerSocket keeps the kernel from taking megabytes of an HTTP/3 upload for a server that
// reads nothing. QUIC widens the client's window for all that is read, and has no Meter.
func (s *h2stream) boundServerSocket() {
	if to, ok := s.x.To().(*server); ok && !to.bounded && s.pace.moved > h2Window {
		to.bounded = true
		loop.BoundUnsent(to.fd)
	}
}
