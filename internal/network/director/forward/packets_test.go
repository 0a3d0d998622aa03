package forward

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/rawip"
)

// The functions in this file build frames from scratch, with full checksums. The tests compare them
// with what the program makes by changing a frame.

const (
	fin = 0x01
	syn = 0x02
	rst = 0x04
	ack = 0x10

	tcp = unix.IPPROTO_TCP
	udp = unix.IPPROTO_UDP
)

func pseudoHeader(from, to netip.Addr, protocol uint8, length int) []byte {
	return slices.Concat(from.AsSlice(), to.AsSlice(), []byte{0, protocol, byte(length >> 8), byte(length)})
}

// segment returns a TCP segment or a UDP datagram with 24 bytes of data.
func segment(protocol uint8, from, to netip.AddrPort, flags uint8) []byte {
	b := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, from.Port()), to.Port())
	at := 6
	if protocol == tcp {
		b, at = append(b, 0, 0, 0, 1, 0, 0, 0, 2, 5<<4, flags, 0xff, 0xff, 0, 0, 0, 0), 16
	} else {
		b = append(b, 0, 8+24, 0, 0)
	}
	b = append(b, "twenty-four bytes of it."...)
	binary.BigEndian.PutUint16(b[at:], rawip.Checksum(pseudoHeader(from.Addr(), to.Addr(), protocol, len(b)), b))
	return b
}

// piece describes a fragment. Its zero value is a whole packet.
type piece struct {
	offset int
	more   bool
}

func ipPacket(protocol uint8, from, to netip.Addr, ttl uint8, p piece, payload []byte) []byte {
	more := 0
	if p.more {
		more = 1
	}
	if from.Is4() {
		h := slices.Concat([]byte{0x45, 0, 0, byte(20 + len(payload)), 0, 7, byte(more << 5), byte(p.offset / 8), ttl, protocol, 0, 0},
			from.AsSlice(), to.AsSlice())
		binary.BigEndian.PutUint16(h[10:], rawip.Checksum(h))
		return append(h, payload...)
	}
	if p != (piece{}) {
		protocol, payload = unix.IPPROTO_FRAGMENT, append([]byte{protocol, 0, 0, byte(p.offset | more), 0, 0, 0, 7}, payload...)
	}
	return slices.Concat([]byte{0x60, 0, 0, 0, 0, byte(len(payload)), protocol, ttl}, from.AsSlice(), to.AsSlice(), payload)
}

func packet(protocol uint8, from, to netip.AddrPort, flags, ttl uint8) []byte {
	return ipPacket(protocol, from.Addr(), to.Addr(), ttl, piece{}, segment(protocol, from, to, flags))
}

// tooBig returns the ICMP error for a TCP packet. It quotes the IP header and eight bytes.
func tooBig(sender netip.Addr, from, to netip.AddrPort, ttl uint8) []byte {
	quoted := packet(tcp, from, to, ack, 60)
	quoted = quoted[:len(quoted)-24-12]
	b, protocol := append([]byte{3, 4, 0, 0, 0, 0, 5, 0}, quoted...), uint8(unix.IPPROTO_ICMP)
	var pseudo []byte
	if sender.Is6() {
		b[0], b[1], protocol = 2, 0, unix.IPPROTO_ICMPV6
		pseudo = pseudoHeader(sender, from.Addr(), protocol, len(b))
	}
	binary.BigEndian.PutUint16(b[2:], rawip.Checksum(pseudo, b))
	return ipPacket(protocol, sender, from.Addr(), ttl, piece{}, b)
}

// frame addresses a packet to the loopback interface, on which the kernel runs tests.
func frame(packet []byte) []byte {
	header := []byte{0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 1, 0x08, 0x00}
	if packet[0]>>4 == 6 {
		header[12], header[13] = 0x86, 0xdd
	}
	return append(header, packet...)
}
