package h3

import (
	"errors"
	"net"
	"sync"
	"syscall"
	"time"
)

// socket loses the packets that the kernel does not send at the moment, as the network would. For quic-go such an error is the end of a connection. But an address
// that moves is missing for an instant, and a full queue or a route that changes is no reason either.
type socket struct {
	*net.UDPConn

	mu sync.Mutex
	// mu guards the following.
	second time.Time // when the counting of resets began
	resets int
}

// maxResets bounds the stateless resets in a second: anybody can have them sent to a forged address. After a failover each client needs one, and a client
// that gets none sends its packet again.
const maxResets = 10_000

// isReset recognizes a stateless reset of quic-go, which has no limit for them. By design it looks like any other packet, but it alone has a buffer of
// exactly this size.
func isReset(b []byte) bool { return len(b) == 42 && cap(b) == 42 }

// mayReset counts a stateless reset, and says whether it is sent.
func (s *socket) mayReset(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.second) >= time.Second {
		s.second, s.resets = now, 0
	}
	s.resets++
	return s.resets <= maxResets
}

func (s *socket) WriteMsgUDP(b, oob []byte, to *net.UDPAddr) (n, oobn int, err error) {
	if isReset(b) && !s.mayReset(time.Now()) {
		return len(b), len(oob), nil
	}
	n, oobn, err = s.UDPConn.WriteMsgUDP(b, oob, to)
	for _, passing := range []error{syscall.EADDRNOTAVAIL, syscall.EHOSTUNREACH, syscall.ENETDOWN, syscall.ENETUNREACH, syscall.ENOBUFS, syscall.EPERM} {
		if errors.Is(err, passing) {
			return len(b), len(oob), nil
		}
	}
	return n, oobn, err
}
