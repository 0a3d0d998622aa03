package speaker

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/osrg/gobgp/v4/pkg/packet/bfd"
	"github.com/osrg/gobgp/v4/pkg/packet/bgp"
	"golang.org/x/sys/unix"
)

const (
	bfdPort, bfdMultihopPort = 3784, 4784 // RFC 5881, RFC 5883
	bfdFirstSourcePort       = 49152
)

// bfdPath is a BFD session that runs. It begins before the BGP session, because a router in strict
// mode accepts that only when BFD is up.
type bfdPath struct {
	local netip.Addr // It is zero if the host has no route to the router.
	stop  context.CancelFunc
	done  chan struct{}
	err   error // It is valid once done is closed.
}

// renewBFD returns old while that runs from the right address, and otherwise a new path. It returns
// nil if the session has no BFD.
func (s *session) renewBFD(old *bfdPath) *bfdPath {
	if s.BFD == 0 {
		return nil
	}
	local := s.sourceAddress()
	if old != nil && old.local == local && !old.ended() {
		return old
	}
	old.close()
	ctx, stop := context.WithCancel(context.Background())
	p := &bfdPath{local: local, stop: stop, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = s.runBFD(ctx, local)
	}()
	return p
}

// sourceAddress returns the address from which this host reaches the router, or zero.
func (s *session) sourceAddress() netip.Addr {
	if s.Source.IsValid() {
		return s.Source
	}
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(s.Address)) // It sends nothing.
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

func (p *bfdPath) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// wait returns why the path has failed, or nil when ctx ends first.
func (p *bfdPath) wait(ctx context.Context) error {
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return nil
	}
}

// close ends the BFD session. p may be nil.
func (p *bfdPath) close() {
	if p != nil {
		p.stop()
		<-p.done
	}
}

// bfdSockets carry the BFD packets between this host and one router.
type bfdSockets struct {
	router netip.Addr
	out    *net.UDPConn
	in     []bfdPortSocket // Packets are sent to each of these ports, until the router uses one.
}

// bfdPortSocket receives the router's packets at one port.
type bfdPortSocket struct {
	*net.UDPConn
	port uint16
}

// runBFD watches the path to the router until ctx ends or the path fails.
func (c *session) runBFD(ctx context.Context, local netip.Addr) error {
	s, err := openBFD(local, c.Address.Addr())
	if err != nil {
		return refuse(bgp.BGP_ERROR_CEASE, bgp.BGP_ERROR_SUB_OUT_OF_RESOURCES, "%v", err)
	}
	opened := s
	defer s.out.Close()
	defer opened.closeReceivers()
	defer context.AfterFunc(ctx, opened.closeReceivers)()
	defer c.update(func(p *PeerStatus) { p.BFD = "down" })

	b := newBFDSession(c.BFD, 1+rand.Uint32N(math.MaxUint32))
	var mu sync.Mutex // It guards b, next and s.in.
	var next *time.Timer
	mu.Lock()
	next = time.AfterFunc(0, func() {
		mu.Lock()
		defer mu.Unlock()
		if b.state == bfd.StateAdminDown {
			return
		}
		if b.remoteMinRx > 0 { // With 0 the router wants no periodic packets.
			s.send(b.packet(false))
		}
		next.Reset(b.pause())
	})
	mu.Unlock()
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		b.state, b.diagnostic = bfd.StateAdminDown, bfd.DiagnosticAdministrativelyDown
		s.send(b.packet(false))
	}()
	in, packet, err := opened.receiveFirst()
	mu.Lock()
	s.in = []bfdPortSocket{in}
	mu.Unlock()
	for ; ; packet, err = in.receive() {
		expired := errors.Is(err, os.ErrDeadlineExceeded)
		if err != nil && !expired {
			return cause(err)
		}
		mu.Lock()
		before, remoteMinRx, failed := b.state, b.remoteMinRx, false
		if expired {
			failed = b.expire()
			in.SetReadDeadline(time.Time{})
		} else if h := b.parse(packet); h != nil {
			if failed = b.receive(h); h.Poll {
				s.send(b.packet(true))
			}
			in.SetReadDeadline(time.Now().Add(b.detection))
		}
		state := b.state
		if state != before || b.remoteMinRx < remoteMinRx {
			s.send(b.packet(false))
			next.Reset(b.pause())
		}
		mu.Unlock()
		if failed {
			return refuse(bgp.BGP_ERROR_CEASE, ceaseBFDDown, "BFD has found the path to the router down")
		}
		if state != before {
			c.update(func(p *PeerStatus) {
				if p.BFD = "down"; state == bfd.StateUp {
					p.BFD = "up"
				}
			})
		}
	}
}

// openBFD uses multihop BFD for a router outside the subnets of this host. A router inside them may
// use either kind: BIRD treats iBGP as multihop.
func openBFD(local, router netip.Addr) (s bfdSockets, err error) {
	if !local.IsValid() {
		return s, errors.New("start BFD: this host had no route to the router")
	}
	s.router = router
	ports := []uint16{bfdMultihopPort}
	if onLink(router) {
		ports = append(ports, bfdPort)
	}
	for _, port := range ports {
		in, failed := listenBFD(netip.AddrPortFrom(local, port), router)
		if failed != nil {
			err = fmt.Errorf("open the UDP port %d for BFD: %w", port, cause(failed))
			continue
		}
		s.in = append(s.in, bfdPortSocket{in, port})
	}
	if len(s.in) == 0 {
		return s, err
	}
	if s.out, err = openBFDSender(local, router); err != nil {
		s.closeReceivers()
	}
	return s, err
}

func listenBFD(local netip.AddrPort, router netip.Addr) (*net.UDPConn, error) {
	// Each session has a socket at the same port, which is connected to any port of its router.
	d := net.Dialer{
		LocalAddr: net.UDPAddrFromAddrPort(local),
		Control: func(_, _ string, raw syscall.RawConn) error {
			level, withTTL := unix.IPPROTO_IP, unix.IP_RECVTTL
			if router.Is6() {
				level, withTTL = unix.IPPROTO_IPV6, unix.IPV6_RECVHOPLIMIT
			}
			return withFD(raw, func(fd int) error {
				return errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), unix.SetsockoptInt(fd, level, withTTL, 1))
			})
		},
	}
	in, err := d.Dial("udp", netip.AddrPortFrom(router, 0).String())
	if err != nil {
		return nil, err
	}
	return in.(*net.UDPConn), nil
}

func openBFDSender(local, router netip.Addr) (_ *net.UDPConn, err error) {
	l := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return withFD(raw, func(fd int) error { return markPackets(fd, router) })
	}}
	for range 100 {
		port := bfdFirstSourcePort + rand.N[uint16](math.MaxUint16-bfdFirstSourcePort)
		var out net.PacketConn
		if out, err = l.ListenPacket(context.Background(), "udp", netip.AddrPortFrom(local, port).String()); err == nil {
			return out.(*net.UDPConn), nil
		}
	}
	return nil, fmt.Errorf("find a source port for BFD: %w", cause(err))
}

func onLink(a netip.Addr) bool {
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(own, func(o net.Addr) bool {
		subnet, ok := o.(*net.IPNet)
		return ok && subnet.Contains(a.AsSlice())
	})
}

// send has no result: the router detects lost packets.
func (s bfdSockets) send(packet []byte) {
	for _, in := range s.in {
		_, _ = s.out.WriteToUDPAddrPort(packet, netip.AddrPortFrom(s.router, in.port))
	}
}

func (s bfdSockets) closeReceivers() {
	for _, in := range s.in {
		in.Close()
	}
}

// receiveFirst returns the router's first packet with its socket, and closes the other one.
func (s bfdSockets) receiveFirst() (bfdPortSocket, []byte, error) {
	type result struct {
		in     bfdPortSocket
		packet []byte
		err    error
	}
	results := make(chan result, len(s.in))
	for _, in := range s.in {
		go func() { // It ends when its socket is closed.
			packet, err := in.receive()
			results <- result{in, packet, err}
		}()
	}
	first := <-results
	for _, in := range s.in {
		if in != first.in {
			in.Close()
		}
	}
	return first.in, first.packet, first.err
}

// receive returns the next packet. One from a neighbour must have the TTL 255 (RFC 5881, section
// 5).
func (s bfdPortSocket) receive() ([]byte, error) {
	packet, control := make([]byte, 64), make([]byte, unix.CmsgSpace(4))
	for {
		n, controlLength, _, _, err := s.ReadMsgUDPAddrPort(packet, control)
		if errors.Is(err, os.ErrDeadlineExceeded) && readable(s.UDPConn, 0) {
			// This process was late, not the router.
			s.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
			n, controlLength, _, _, err = s.ReadMsgUDPAddrPort(packet, control)
		}
		if err != nil {
			return nil, err
		}
		if s.port == bfdMultihopPort || controlLength >= unix.CmsgLen(4) && binary.NativeEndian.Uint32(control[unix.CmsgLen(0):]) == maxTTL {
			return packet[:n], nil
		}
	}
}
