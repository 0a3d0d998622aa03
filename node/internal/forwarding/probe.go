package forwarding

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/rawip"
)

// A probe is sent probeTries times, probeWait apart, unless it is answered.
const (
	probeTries = 3
	probeWait  = 500 * time.Millisecond
)

// response is what a server has done with a probe.
type response int

const (
	notSent response = iota // This host could not send it, which says nothing about the server.
	silent
	refused
	accepted
)

// probe is a SYN or an empty datagram. It takes the way of a forwarded packet, whose destination
// need not be the server's own address. No handshake completes, so a TCP service sees nothing.
type probe struct {
	protocol uint8
	from     netip.Addr
	to       netip.AddrPort
	via      netip.Addr

	response response
}

// prober sends the probes of one family. It reads the responses before the host's IP layer does,
// because that drops a packet whose source is an address of this host.
type prober struct {
	raw      rawip.Sockets
	packets  *os.File
	sequence uint32
	waiting  map[probePort]*probe
}

// probePort is the source port of a probe.
type probePort struct {
	protocol uint8
	port     uint16
}

// sendProbes sets the responses of probes, which all have the same family.
func sendProbes(ctx context.Context, probes []*probe) error {
	if len(probes) == 0 {
		return nil
	}
	p := &prober{sequence: rand.Uint32(), waiting: map[probePort]*probe{}}
	defer p.raw.Close()
	if err := p.listen(probes[0].via.Is4()); err != nil {
		return err
	}
	defer p.packets.Close()
	for _, one := range probes {
		fd, port, err := reservePort(one)
		if err != nil {
			return err
		}
		defer unix.Close(fd)
		p.waiting[probePort{one.protocol, port}] = one
	}
	for range probeTries {
		for at, one := range p.waiting {
			if one.response = silent; p.send(one, at.port, rawip.SYN, p.sequence) != nil {
				one.response = notSent
				delete(p.waiting, at)
			}
		}
		if err := errors.Join(p.receive(), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// reservePort binds a socket, so that no connection of this host gets the probe's port.
func reservePort(p *probe) (fd int, port uint16, err error) {
	family, kind, anywhere := unix.AF_INET6, unix.SOCK_STREAM, netip.IPv6Unspecified()
	if p.via.Is4() {
		family, anywhere = unix.AF_INET, netip.IPv4Unspecified()
	}
	if p.protocol == unix.IPPROTO_UDP {
		kind = unix.SOCK_DGRAM
	}
	if fd, err = unix.Socket(family, kind|unix.SOCK_CLOEXEC, 0); err != nil {
		return 0, 0, fmt.Errorf("open a socket: %w", err)
	}
	err = unix.Bind(fd, rawip.Sockaddr(anywhere))
	switch at, _ := unix.Getsockname(fd); at := at.(type) {
	case *unix.SockaddrInet4:
		port = uint16(at.Port)
	case *unix.SockaddrInet6:
		port = uint16(at.Port)
	}
	if err != nil {
		unix.Close(fd)
		return 0, 0, fmt.Errorf("find a free port: %w", err)
	}
	return fd, port, nil
}

func (p *prober) send(one *probe, port uint16, flags uint8, sequence uint32) error {
	from := netip.AddrPortFrom(one.from, port)
	payload := rawip.Segment(from, one.to, flags, sequence)
	if one.protocol == unix.IPPROTO_UDP {
		payload = rawip.Datagram(from, one.to, nil)
	}
	return p.raw.SendVia(rawip.Packet(one.protocol, one.from, one.to.Addr(), payload), one.via)
}

// ipLayout has the numbers in which the two families differ.
type ipLayout struct {
	etherType         uint16
	header, protocol  uint32 // the length of the header, and the offset of the protocol in it
	icmp, unreachable uint32 // the protocol, and the type of the error
}

func layoutOf(is4 bool) ipLayout {
	if is4 {
		return ipLayout{unix.ETH_P_IP, 20, 9, unix.IPPROTO_ICMP, 3}
	}
	return ipLayout{unix.ETH_P_IPV6, 40, 6, unix.IPPROTO_ICMPV6, 1}
}

// listen opens a socket for the segments that acknowledge a probe, and for ICMP errors.
func (p *prober) listen(is4 bool) error {
	l := layoutOf(is4)
	const loadByte, loadWord = unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
	const equals, keep = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, unix.BPF_RET | unix.BPF_K
	program := []unix.SockFilter{
		{Code: loadByte, K: l.protocol},
		{Code: equals, K: unix.IPPROTO_TCP, Jf: 2},
		{Code: loadWord, K: l.header + 8},
		{Code: equals, K: p.sequence + 1, Jt: 3, Jf: 4},
		{Code: equals, K: l.icmp, Jf: 3},
		{Code: loadByte, K: l.header},
		{Code: equals, K: l.unreachable, Jf: 1},
		{Code: keep, K: 128},
		{Code: keep},
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return fmt.Errorf("open a packet socket: %w", err)
	}
	etherType := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, l.etherType))
	if err := errors.Join(rawip.SetFilter(fd, program), unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: etherType})); err != nil {
		unix.Close(fd)
		return fmt.Errorf("bind a packet socket: %w", err)
	}
	p.packets = os.NewFile(uintptr(fd), "responses to probes")
	return nil
}

// receive takes responses until all probes have one, or for probeWait.
func (p *prober) receive() error {
	if err := p.packets.SetReadDeadline(time.Now().Add(probeWait)); err != nil {
		return err
	}
	for buffer := make([]byte, 128); len(p.waiting) > 0; {
		n, err := p.packets.Read(buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		if err != nil {
			return err
		}
		at, got := readResponse(buffer[:n])
		one := p.waiting[at]
		if one == nil {
			continue
		}
		one.response = got
		delete(p.waiting, at)
		if got == accepted {
			_ = p.send(one, at.port, rawip.RST, p.sequence+1) // Otherwise the server gives up by itself.
		}
	}
	return nil
}

// readResponse returns the port of the probe that a packet responds to, or the zero port.
func readResponse(packet []byte) (probePort, response) {
	l := layoutOf(isIPv4(packet))
	if len(packet) < int(l.header)+20 {
		return probePort{}, silent
	}
	payload := packet[l.header:]
	if packet[l.protocol] == unix.IPPROTO_TCP {
		at := probePort{unix.IPPROTO_TCP, binary.BigEndian.Uint16(payload[2:])}
		if payload[13]&rawip.SYN != 0 {
			return at, accepted
		}
		return at, refused
	}
	quoted := payload[8:]
	if len(quoted) < int(l.header)+2 {
		return probePort{}, silent
	}
	return probePort{quoted[l.protocol], binary.BigEndian.Uint16(quoted[l.header:])}, refused
}
