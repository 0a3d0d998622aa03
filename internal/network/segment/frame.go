package segment

import (
	"encoding/binary"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/rawip"
)

// An ARP packet (RFC 826) in its Ethernet frame:
//
//	0   destination MAC     6  source MAC          12  0x0806
//	14  hardware 1, protocol 0x0800, lengths 6 and 4, 20 operation
//	22  sender MAC, 28 its address, 32 target MAC, 38 its address
const (
	arpOperation = 20
	arpSender    = 28
	arpTargetMAC = 32
	arpTarget    = 38
	arpEnd       = 42
	arpAsked     = 1
	arpReplied   = 2
)

// Neighbour discovery (RFC 4861): an IPv6 header at 14, with the next header at 20, source at 22 and destination at 38, then ICMPv6.
const (
	ipNext      = 20
	ipSource    = 22
	icmpType    = 54
	ndTarget    = 62
	ndEnd       = 78
	ndSolicit   = 135
	ndAdvertise = 136
	echoAsked   = 128
	echoReplied = 129
)

// greeting stands where an ARP request has nothing to say, and is read by nobody else: it tells nodes from other hosts that announce themselves.
var greeting = [6]byte{'s', 'k', 'e', 'i', 'n', 1}

var (
	broadcast   = [6]byte{255, 255, 255, 255, 255, 255}
	allNodes    = netip.MustParseAddr("ff02::1")
	allNodesMAC = [6]byte{0x33, 0x33, 0, 0, 0, 1}
)

var parsers = [...]func(b []byte) (f heard, ok bool){parseARP, parseND}

// arpRequest asks for an address. to is zero to ask everybody; a host without an address of its own asks as nobody.
func arpRequest(to, mac [6]byte, own, a netip.Addr) []byte {
	if to == ([6]byte{}) {
		to = broadcast
	}
	b := make([]byte, 0, arpEnd)
	b = append(append(b, to[:]...), mac[:]...)
	b = append(b, 8, 6, 0, 1, 8, 0, 6, 4, 0, arpAsked)
	b = append(b, mac[:]...)
	if !own.Is4() {
		own = netip.IPv4Unspecified()
	}
	b = append(b, own.AsSlice()...)
	return append(append(b, 0, 0, 0, 0, 0, 0), a.AsSlice()...)
}

func parseARP(b []byte) (f heard, ok bool) {
	if len(b) < arpEnd || b[18] != 6 || b[19] != 4 {
		return f, false
	}
	return heard{
		mac: [6]byte(b[22:]), from: netip.AddrFrom4([4]byte(b[arpSender:])),
		greets: b[arpOperation+1] == arpAsked && [4]byte(b[arpSender:]) == [4]byte(b[arpTarget:]) && [6]byte(b[arpTargetMAC:]) == greeting,
	}, true
}

// solicitation asks for an IPv6 address: the host of that MAC, or whoever listens for that address.
func solicitation(to, mac [6]byte, own, a netip.Addr) []byte {
	t := a.As16()
	dst := netip.AddrFrom16([16]byte{0: 0xff, 1: 0x02, 11: 1, 12: 0xff, 13: t[13], 14: t[14], 15: t[15]})
	if to == ([6]byte{}) {
		to = [6]byte{0x33, 0x33, 0xff, t[13], t[14], t[15]}
	}
	body := append([]byte{ndSolicit, 0, 0, 0, 0, 0, 0, 0}, t[:]...)
	return icmpv6(to, mac, own, dst, append(append(body, 1, 1), mac[:]...)) // an option: the sender's MAC, in one unit of eight bytes
}

// echoRequest asks all nodes of a link (RFC 4443 section 4.1).
func echoRequest(mac [6]byte, own netip.Addr) []byte {
	return icmpv6(allNodesMAC, mac, own, allNodes, []byte{echoAsked, 0, 0, 0, 0, 0, 0, 0})
}

func icmpv6(to, mac [6]byte, own, dst netip.Addr, body []byte) []byte {
	be := binary.BigEndian
	b := make([]byte, 0, icmpType+len(body))
	b = append(append(b, to[:]...), mac[:]...)
	b = append(b, 0x86, 0xdd, 0x60, 0, 0, 0, 0, byte(len(body)), unix.IPPROTO_ICMPV6, 255)
	b = append(append(append(b, own.AsSlice()...), dst.AsSlice()...), body...)
	be.PutUint16(b[icmpType+2:], rawip.Checksum(b[ipSource:icmpType], []byte{0, byte(len(body)), 0, unix.IPPROTO_ICMPV6}, body))
	return b
}

// parseND reads a solicitation, an advertisement or an echo reply.
func parseND(b []byte) (f heard, ok bool) {
	if len(b) < icmpType+8 {
		return f, false
	}
	f = heard{mac: [6]byte(b[6:]), from: netip.AddrFrom16([16]byte(b[ipSource:]))}
	if b[icmpType] == ndAdvertise {
		if len(b) < ndEnd {
			return f, false
		}
		f.from = netip.AddrFrom16([16]byte(b[ndTarget:]))
	}
	return f, true
}
