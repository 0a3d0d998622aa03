package link

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/vip/internal/raw"
)

// bidProtocol is the EtherType of bids in network order: 0x88b5, which IEEE 802 leaves to local use.
const bidProtocol = 0xb588

// BidSocket sends and receives the guards' bids on every interface. They are no IP packets, so a
// firewall that drops the heartbeats lets them pass.
type BidSocket struct {
	FD int
	to unix.SockaddrLinklayer
}

// OpenBids returns a BidSocket.
func OpenBids() (*BidSocket, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, bidProtocol)
	if err != nil {
		return nil, fmt.Errorf("open packet socket (CAP_NET_RAW is needed): %w", err)
	}
	all := [8]byte{255, 255, 255, 255, 255, 255}
	return &BidSocket{FD: fd, to: unix.SockaddrLinklayer{Protocol: bidProtocol, Halen: 6, Addr: all}}, nil
}

// Broadcast sends a bid from the MAC of d. One that is lost is repeated soon.
func (s *BidSocket) Broadcast(d *Device, bid []byte) {
	s.to.Ifindex = d.To.Ifindex
	_ = unix.Sendto(s.FD, bid, unix.MSG_DONTWAIT, &s.to)
}

// Read returns the next bid in buf, if one is waiting.
func (s *BidSocket) Read(buf []byte) (bid []byte, ok bool) {
	n, err := raw.Read(s.FD, buf)
	if err != nil {
		return nil, false
	}
	return buf[:n], true
}
