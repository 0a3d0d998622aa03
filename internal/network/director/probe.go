package director

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/rawip"
)

// A probe is a frame that tests the path between two nodes. It is UDP to port 0, and the program
// on the receiver counts and drops it. Switches and hypervisors may filter by source address, so
// there is one probe like a client's packet, and one like a reply from a node that is no holder.
type probe struct{ source, destination netip.Addr }

// dummyFor returns an address that no host has (RFC 7600 and RFC 6666).
func dummyFor(a netip.Addr) netip.Addr {
	if a.Is4() {
		return netip.AddrFrom4([4]byte{192, 0, 0, 8})
	}
	return netip.MustParseAddr("100::8")
}

// probesOf returns the probes for the first address of each family.
func probesOf(v VIP) (probes []probe) {
	for _, family := range []func(netip.Addr) bool{netip.Addr.Is4, netip.Addr.Is6} {
		if i := slices.IndexFunc(v.Addresses, family); i >= 0 {
			a := v.Addresses[i]
			probes = append(probes, probe{dummyFor(a), a})
			if v.Link.Tunnel == 0 {
				probes = append(probes, probe{a, dummyFor(a)})
			}
		}
	}
	return probes
}

func (d *Director) tag(v VIP, sender string, probe int) uint64 {
	return d.hash("probe", v.Name, sender, strconv.Itoa(probe))
}

// Probe sends the probes of a VIP to a peer. They are as large as the link permits.
func (d *Director) Probe(v VIP, to Node) error {
	self := v.Nodes[0]
	var errs []error
	for i, p := range probesOf(v) {
		frame := p.frame(self.MAC, to.MAC, d.tag(v, self.Name, i), min(v.Link.MTU, 9000))
		if v.Link.Tunnel == 0 {
			errs = append(errs, d.prober.sendFrame(v.Link.Index, frame))
		} else {
			errs = append(errs, d.prober.sendWrapped(self.Tunnel, to.Tunnel, d.vni(), frame))
		}
	}
	return errors.Join(errs...)
}

// Probes returns how many of each probe of a VIP have arrived from a peer.
func (d *Director) Probes(v VIP, from string) []uint64 {
	counts := make([]uint64, len(probesOf(v)))
	for i := range counts {
		_ = d.probes.m.Lookup(d.tag(v, from, i), &counts[i]) // Nothing is counted for an unknown peer.
	}
	return counts
}

// frame returns the probe as an Ethernet frame whose IP packet has size bytes.
func (p probe) frame(from, to [6]byte, tag uint64, size int) []byte {
	const ttl = 1
	be := binary.BigEndian
	b := slices.Concat(to[:], from[:])
	addresses := slices.Concat(p.source.AsSlice(), p.destination.AsSlice())
	if p.source.Is4() {
		b = append(b, 0x08, 0, 0x45, 0, byte(size>>8), byte(size), 0, 0, 0x40, 0, ttl, unix.IPPROTO_UDP, 0, 0)
		b = append(b, addresses...)
		be.PutUint16(b[24:], rawip.Checksum(b[14:]))
	} else {
		b = append(b, 0x86, 0xdd, 0x60, 0, 0, 0, byte((size-40)>>8), byte(size-40), unix.IPPROTO_UDP, ttl)
		b = append(b, addresses...)
	}
	udp := make([]byte, 14+size-len(b))
	be.PutUint16(udp, TunnelPort)
	be.PutUint16(udp[4:], uint16(len(udp)))
	binary.LittleEndian.PutUint64(udp[8:], tag)
	be.PutUint16(udp[6:], rawip.Checksum(addresses, []byte{0, unix.IPPROTO_UDP}, udp[4:6], udp[:16]))
	return append(b, udp...)
}

// prober has the sockets for probes. Each is opened when it is first needed; zero means closed.
type prober struct{ frames, tunnel int }

func (p *prober) sendFrame(ifindex int, frame []byte) error {
	if p.frames == 0 {
		fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
		if err != nil {
			return fmt.Errorf("open a socket for probes: %w", err)
		}
		p.frames = fd
	}
	return unix.Sendto(p.frames, frame, 0, &unix.SockaddrLinklayer{Ifindex: ifindex, Protocol: binary.NativeEndian.Uint16(frame[12:])})
}

// sendWrapped sends a frame as the tunnel would: IPv4 may be fragmented, and IPv6 may not.
func (p *prober) sendWrapped(from, to netip.Addr, vni uint32, frame []byte) error {
	if p.tunnel == 0 {
		family, level, option, value := unix.AF_INET, unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_DONT
		if from.Is6() {
			family, level, option, value = unix.AF_INET6, unix.IPPROTO_IPV6, unix.IPV6_DONTFRAG, 1
		}
		fd, err := unix.Socket(family, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
		if err != nil {
			return fmt.Errorf("open a socket for probes: %w", err)
		}
		if err := errors.Join(unix.SetsockoptInt(fd, level, option, value), unix.Bind(fd, sockaddr(from, 0))); err != nil {
			unix.Close(fd)
			return fmt.Errorf("bind the socket for probes to %v: %w", from, err)
		}
		p.tunnel = fd
	}
	header := binary.BigEndian.AppendUint32([]byte{0x08, 0, 0, 0}, vni<<8) // RFC 7348, section 5
	return unix.Sendto(p.tunnel, append(header, frame...), 0, sockaddr(to, TunnelPort))
}

func sockaddr(a netip.Addr, port int) unix.Sockaddr {
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4(), Port: port}
	}
	return &unix.SockaddrInet6{Addr: a.As16(), Port: port}
}

func (p *prober) close() {
	for _, fd := range []int{p.frames, p.tunnel} {
		if fd != 0 {
			unix.Close(fd)
		}
	}
}
