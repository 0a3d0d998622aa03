package probe

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/netdump"
	"github.com/skeinlb/skein/internal/network/rawip"
)

// This file finds the rules of a standby's firewall that name a VIP. A peer sends a SYN for the VIP
// to the standby's MAC address. For that moment the standby has a local route for the VIP, which
// only packets with probeTOS take, so ARP and all other traffic do not notice it. A raw socket gets
// the SYN if the firewall has passed it. The kernel has no route for a response.

const (
	// probeTOS is DSCP 7, which RFC 2474 leaves to local use. IPv6 has no routes by TOS.
	probeTOS = 7 << 2
	// routeProtocol marks the routes, for `skein cleanup`.
	routeProtocol = 117
	// arrivalWait is how much later than the peer's answer its SYNs may arrive.
	arrivalWait = 100 * time.Millisecond
)

// controlAddress (RFC 7600) gets the same SYN. If that does not pass either, the probe proves
// nothing: clouds deliver by address, and ufw drops packets for addresses that the host lacks.
var controlAddress = netip.AddrFrom4([4]byte{192, 0, 0, 8})

// knockVia sends the SYNs of a probe to a standby.
func knockVia(p probe) error {
	if !p.Via.Is4() || !p.At.Addr().Is4() {
		return errors.ErrUnsupported
	}
	// This socket sends nothing. It finds the source address, and a port.
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(p.Via, p.At.Port())))
	if err != nil {
		return err
	}
	defer conn.Close()
	from := conn.LocalAddr().(*net.UDPAddr).AddrPort()
	var raw rawip.Sockets
	defer raw.Close()
	send := raw.SendVia
	if p.Failed {
		link, err := openLink(p.Via)
		if err != nil {
			return err
		}
		defer link.close()
		send = link.send
	}
	for range knocks {
		for i, to := range []netip.Addr{p.At.Addr(), controlAddress} {
			syn := rawip.Segment(from, netip.AddrPortFrom(to, p.At.Port()), rawip.SYN, p.Sequence+uint32(i))
			packet := rawip.Packet(unix.IPPROTO_TCP, from.Addr(), to, syn)
			packet[1] = probeTOS
			err = errors.Join(err, send(packet, p.Via))
		}
	}
	return err
}

// neighbourLink sends IPv4 packets past this host's own firewall and NAT rules. Those may have
// caught the first probe, which must not count against the standby.
type neighbourLink struct {
	fd int
	to unix.SockaddrLinklayer
}

func openLink(via netip.Addr) (*neighbourLink, error) {
	neighbours, err := netdump.Neighbours(netlink.FAMILY_V4)
	i := slices.IndexFunc(neighbours, func(n netlink.Neigh) bool { return n.IP.Equal(via.AsSlice()) && len(n.HardwareAddr) == 6 })
	if i < 0 {
		return nil, errors.Join(err, unix.EHOSTUNREACH)
	}
	ipv4 := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
	l := &neighbourLink{to: unix.SockaddrLinklayer{Protocol: ipv4, Ifindex: neighbours[i].LinkIndex, Halen: 6}}
	copy(l.to.Addr[:], neighbours[i].HardwareAddr)
	l.fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	return l, err
}

func (l *neighbourLink) send(packet []byte, _ netip.Addr) error {
	const headerSize, checksumAt = 20, 10
	binary.BigEndian.PutUint16(packet[checksumAt:], rawip.Checksum(packet[:headerSize]))
	return unix.Sendto(l.fd, packet, 0, &l.to)
}

// close does not wait. The kernel needs a grace period of RCU for it, which is long on a busy host,
// and the peer ignores a late answer.
func (l *neighbourLink) close() {
	go func() { _ = unix.Close(l.fd) }()
}

// standby receives the probes of one round that are for VIPs of other nodes.
type standby struct {
	probes  []probe
	socket  *os.File // It is nil if there is nothing to receive.
	routes  map[netip.Addr]*netlink.Route
	arrived map[uint32]bool // by sequence number
}

// expectProbes gives the probes their sequence numbers, and prepares the host for them. A probe for
// which that fails has no result.
func expectProbes(probes []probe) *standby {
	s := &standby{probes: probes, routes: map[netip.Addr]*netlink.Route{}, arrived: map[uint32]bool{}}
	if !slices.ContainsFunc(probes, func(p probe) bool { return p.Via.IsValid() }) {
		return s
	}
	first := rand.Uint32N(1 << 31)
	if s.socket = listenForSYNs(first, first+2*uint32(len(probes))); s.socket == nil {
		return s
	}
	s.addRoute(controlAddress)
	for i, p := range probes {
		if p.Via.IsValid() {
			probes[i].Sequence = first + 2*uint32(i)
			s.addRoute(p.At.Addr())
		}
	}
	return s
}

// listenForSYNs returns a socket for the segments whose sequence numbers are in a range, or nil.
func listenForSYNs(first, end uint32) *os.File {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_TCP)
	if err != nil {
		return nil
	}
	const atLeast, keep = unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	if rawip.SetFilter(fd, []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: sequenceAt},
		{Code: atLeast, K: first, Jf: 2},
		{Code: atLeast, K: end, Jt: 1},
		{Code: keep, K: sequenceAt + 4},
		{Code: keep},
	}) != nil {
		unix.Close(fd)
		return nil
	}
	return os.NewFile(uintptr(fd), "probes of a standby")
}

// sequenceAt is the offset of the sequence number in a packet without IP options.
const sequenceAt = 20 + 4

// addRoute has the host take the probes for an address. A former holder still has the address, and
// would respond. So it gets no route, and its probe has no result.
func (s *standby) addRoute(a netip.Addr) {
	if s.routes[a] != nil || isLocal(a) {
		return
	}
	const loopback = 1
	r := &netlink.Route{
		Dst: &net.IPNet{IP: a.AsSlice(), Mask: net.CIDRMask(32, 32)}, Tos: probeTOS, LinkIndex: loopback,
		Table: unix.RT_TABLE_LOCAL, Protocol: routeProtocol, Type: unix.RTN_LOCAL, Scope: netlink.SCOPE_HOST,
	}
	if netlink.RouteReplace(r) == nil {
		s.routes[a] = r
	}
}

// isLocal reports whether a packet to an address would stay on this host.
func isLocal(a netip.Addr) bool {
	found, _ := netlink.RouteGet(a.AsSlice()) // An address without a route is not local.
	return len(found) > 0 && found[0].Type == unix.RTN_LOCAL
}

func (s *standby) close() {
	for _, r := range s.routes {
		_ = netlink.RouteDel(r) // The next round replaces it, and tries again.
	}
	if s.socket != nil {
		s.socket.Close()
	}
}

// fill replaces the results of the standby's probes by what has arrived.
func (s *standby) fill(answers []answer) []answer {
	s.receive()
	for _, a := range answers {
		for i, p := range s.probes {
			if !p.Via.IsValid() {
				continue
			}
			r, routed := &a.Results[i], s.routes[p.At.Addr()] != nil
			r.Passed = routed && s.arrived[p.Sequence]
			r.Void = !r.Passed && (r.Void || !routed || !s.arrived[p.Sequence+1])
		}
	}
	return answers
}

// receive reads until all probes have arrived, or for arrivalWait.
func (s *standby) receive() {
	if s.socket == nil || s.socket.SetReadDeadline(time.Now().Add(arrivalWait)) != nil {
		return
	}
	missing := func(p probe) bool { return p.Via.IsValid() && !s.arrived[p.Sequence] }
	// Until its filter was set, the socket has got all segments. They are longer.
	for packet := make([]byte, sequenceAt+5); slices.ContainsFunc(s.probes, missing); {
		n, err := s.socket.Read(packet)
		if err != nil {
			return
		}
		if n == sequenceAt+4 {
			s.arrived[binary.BigEndian.Uint32(packet[sequenceAt:])] = true
		}
	}
}
