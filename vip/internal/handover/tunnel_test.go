package handover

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/vip/internal/link"
	"github.com/skeinlb/skein/vip/internal/space"
)

// The client sends wrapped datagrams to a host, as a node would. A plain datagram follows them, and
// is the first to arrive if they were dropped.
func TestTheTunnelReachesOnlyFrontendsAndIsClosedWithoutItsRules(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := newRing(t, 1)
	h, own, sender := r.hosts[0], netip.MustParseAddr("198.18.0.1"), netip.MustParseAddr("198.18.0.100")
	frontend, other := netip.AddrPortFrom(r.vips[0], 53), netip.AddrPortFrom(r.vips[0], 161)
	ranged := netip.AddrPortFrom(r.vips[0], 160)
	r.holds(h)
	sinks := map[netip.AddrPort]net.PacketConn{}
	r.must(space.In(h.ns, func() (err error) {
		for _, at := range []netip.AddrPort{frontend, other, ranged} {
			if sinks[at], err = net.ListenPacket("udp", at.String()); err != nil {
				return err
			}
		}
		h.hand.ServePorts([]netip.AddrPort{other}, []netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:53")})
		h.hand.ServeRanges(nil, map[netip.AddrPort]uint16{netip.AddrPortFrom(r.vips[0], 100): 160})
		return h.hand.SetTunnel(own, []netip.Addr{sender}, r.vips)
	}))
	outside, err := net.Dial("udp", netip.AddrPortFrom(own, link.TunnelPort).String())
	r.must(err)
	defer outside.Close()
	wrap := func(protocol byte, payload ...byte) {
		ip := slices.Concat([]byte{0x45, 0, 0, byte(20 + len(payload)), 0, 0, 0, 0, 1, protocol, 0, 0, 198, 18, 0, 77}, r.vips[0].AsSlice())
		sum := 0
		for i, b := range ip {
			sum += int(b) << (8 * (1 - i%2))
		}
		sum = ^(sum&0xffff + sum>>16)
		ip[10], ip[11] = byte(sum>>8), byte(sum)
		_, err := outside.Write(slices.Concat([]byte{0x08, 0, 0, 0, 0, 7943 >> 8, 7943 & 0xff, 0}, link.TunnelMAC(own), link.TunnelMAC(sender),
			[]byte{0x08, 0}, ip, payload))
		r.must(err)
	}
	wrapped := func(to netip.AddrPort, data byte) { wrap(unix.IPPROTO_UDP, 0, 9, 0, byte(to.Port()), 0, 9, 0, 0, data) }
	wantFirst := func(what string, at netip.AddrPort, want byte) {
		t.Helper()
		got := make([]byte, 1)
		if _, _, err := sinks[at].ReadFrom(got); err != nil || got[0] != want {
			t.Errorf("%s: got %q and %v, want %q", what, got, err, want)
		}
	}
	plain := func(to netip.AddrPort) {
		c, err := net.Dial("udp", to.String())
		r.must(err)
		defer c.Close()
		_, err = c.Write([]byte{'p'})
		r.must(err)
	}
	wrapped(other, 'w')
	wrapped(frontend, 'w')
	wantFirst("a frontend", frontend, 'w')
	wrapped(ranged, 'w')
	wantFirst("the end of a range", ranged, 'w')
	plain(other)
	wantFirst("another port", other, 'p')

	var icmp net.PacketConn
	r.on(h, func() { icmp, err = net.ListenPacket("ip4:icmp", "") })
	r.must(err)
	for _, from := range []netip.AddrPort{other, frontend, ranged} {
		const unreachable = 3
		wrap(unix.IPPROTO_ICMP, slices.Concat([]byte{unreachable, 7: 0}, []byte{0x45, 9: unix.IPPROTO_UDP, 11: 0},
			from.Addr().AsSlice(), []byte{198, 18, 0, 77}, []byte{0, byte(from.Port()), 7: 0})...)
		if from == other {
			continue
		}
		const quotedPortAt = 8 + 20 + 1
		got := make([]byte, 100)
		if _, _, err := icmp.ReadFrom(got); err != nil || got[quotedPortAt] != byte(from.Port()) {
			t.Errorf("got an error about port %d and %v, want one about %v", got[quotedPortAt], err, from)
		}
	}

	r.must(space.In(h.ns, func() error {
		c := &nftables.Conn{}
		c.FlushRuleset()
		return c.Flush()
	}))
	wrapped(frontend, 'w')
	plain(frontend)
	wantFirst("without the rules", frontend, 'p')
}

// On RHEL 9, udev makes the filter of each new interface strict.
func TestTheReversePathFilterOfTheTunnelIsRestored(t *testing.T) {
	need.Sysctls(t)
	if !space.Enter(t) {
		return
	}
	const file = "/proc/sys/net/ipv4/conf/" + link.TunnelName + "/rp_filter"
	r := newRing(t, 1)
	h, own, others := r.hosts[0], netip.MustParseAddr("198.18.0.1"), []netip.Addr{netip.MustParseAddr("198.18.0.2")}
	var is []byte
	r.must(space.In(h.ns, func() (err error) {
		err = errors.Join(h.hand.SetTunnel(own, others, r.vips), os.WriteFile(file, []byte("1"), 0), h.hand.SetTunnel(own, others, r.vips))
		if err == nil {
			is, err = os.ReadFile(file)
		}
		return err
	}))
	if string(is) != "2\n" {
		t.Errorf("rp_filter is %q, want 2", is)
	}
}
