package forwarding

import (
	"context"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/internal/network/rawip"
)

// errorPause is the shortest time between two ICMP errors (RFC 4443, section 2.4).
const errorPause = time.Millisecond

// passOversize handles the UDP packets that do not fit their link, until ctx ends. It sends a whole
// datagram of NAT in fragments. The sender gets an ICMP error if it has asked for one, or if the
// packet is lost. After that error its own kernel makes fragments that fit.
func (f *Forwarder) passOversize(ctx context.Context) {
	t, err := f.tables.Wait(ctx, func(t *forward.Tables) bool { return t != nil })
	if err != nil {
		return
	}
	packets, err := t.Oversize()
	if err != nil {
		f.opts.Log.Error("UDP datagrams that exceed the MTU are lost", "why", err)
		return
	}
	defer packets.Close()
	defer context.AfterFunc(ctx, packets.Close)()
	var raw rawip.Sockets
	defer raw.Close()
	var lastError time.Time
	for {
		o, err := packets.Next()
		if err != nil {
			return // The reader is closed.
		}
		passed := false
		if payload, whole := payloadOf(o); whole && o.Method == forward.NAT {
			from, to := o.Flow.From().AddrPort(), o.Flow.To().AddrPort()
			passed = raw.Send(unix.IPPROTO_UDP, from.Addr(), to.Addr(), rawip.Datagram(from, to, payload)) == nil
		}
		if (!passed || !mayFragment(o.Packet)) && time.Since(lastError) >= errorPause {
			lastError = time.Now()
			protocol, sender, message := tooBig(o)
			_ = raw.Send(protocol, netip.Addr{}, sender, message) // The next packet causes another.
		}
	}
}

// payloadOf returns the data of a datagram, if the packet has all of it.
func payloadOf(o forward.Oversize) (payload []byte, whole bool) {
	if o.IsFragment || o.UDP+8 > len(o.Packet) {
		return nil, false
	}
	udp := o.Packet[o.UDP:]
	length := int(binary.BigEndian.Uint16(udp[4:]))
	if length < 8 || length > len(udp) {
		return nil, false
	}
	return udp[8:length], true
}

func isIPv4(packet []byte) bool { return packet[0]>>4 == 4 }

// mayFragment reports whether a router may fragment a packet.
func mayFragment(packet []byte) bool { return isIPv4(packet) && packet[6]&0x40 == 0 }

// tooBig returns the ICMP error for a packet, and its sender (RFC 1191 and RFC 4443).
func tooBig(o forward.Oversize) (protocol int, sender netip.Addr, message []byte) {
	const quoted = 548 // The error then fits into the 576 bytes that every IPv4 host accepts.
	message = binary.BigEndian.AppendUint32([]byte{2, 0, 0, 0}, uint32(o.MTU))
	message = slices.Concat(message, o.Packet[:min(len(o.Packet), quoted)])
	if !isIPv4(o.Packet) { // The kernel computes this checksum.
		return unix.IPPROTO_ICMPV6, netip.AddrFrom16([16]byte(o.Packet[8:])), message
	}
	message[0], message[1] = 3, 4
	binary.BigEndian.PutUint16(message[2:], rawip.Checksum(message))
	return unix.IPPROTO_ICMP, netip.AddrFrom4([4]byte(o.Packet[12:])), message
}
