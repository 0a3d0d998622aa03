package handover

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/skeinlb/skein/vip/internal/space"
)

// handsTo has h forward both VIPs to another host, with the other fields of like.
func (r *ring) handsTo(h, to *ringHost, like Hand) {
	r.t.Helper()
	like.Link, like.To = h.eth.Attrs().Name, to.eth.Attrs().HardwareAddr
	var hands []Hand
	for _, like.Address = range r.vips {
		hands = append(hands, like)
	}
	r.must(space.In(h.ns, func() error {
		_, err := h.hand.Set(hands)
		return err
	}))
}

func TestAStandbyIgnoresWhatASwitchFloods(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := newRing(t, 2)
	a, b := r.hosts[0], r.hosts[1]
	port, err := netlink.LinkByName("p0")
	r.must(err)
	r.must(netlink.LinkSetNoMaster(port)) // The bridge forgets the MAC.
	r.must(netlink.LinkSetMaster(port, r.bridge))
	r.must(netlink.LinkSetLearning(port, false))
	r.holds(a)
	r.handsTo(b, a, Hand{Standby: true})
	ofA := r.connect(3, a)
	r.holds(b, a)
	r.alive("after the takeover", ofA)

	var flows []Flow
	r.must(space.In(b.ns, func() (err error) {
		flows, err = b.hand.Forwarded(r.vips[:1])
		return err
	}))
	if len(flows) != 3 || flows[0].VIP != netip.AddrPortFrom(r.vips[0], ringPort) {
		t.Errorf("forwarded: %v, want the three connections of IPv4", flows)
	}
}

func TestForwardingGoesOnThroughUpgrades(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := newRing(t, 2)
	a, b := r.hosts[0], r.hosts[1]
	r.holds(a)
	all := r.connect(2, a)
	r.handsTo(b, a, Hand{})
	r.holds(b, a)
	for _, fails := range []bool{false, true, false, false} {
		b.hand.Detach()
		r.must(space.In(b.ns, func() (err error) {
			b.hand, err = OpenHandover()
			return err
		}))
		all = append(all, r.connect(1, b)...)
		r.alive("before the next agent has its rules", all)
		if !fails {
			r.handsTo(b, a, Hand{})
			r.alive("with its rules", all)
		}
	}
	r.must(space.In(b.ns, func() error {
		tables, err := b.hand.conn.ListTables()
		if len(tables) != 1 {
			t.Errorf("%d tables are left, want one", len(tables))
		}
		return err
	}))
}

func TestOnlyFrontendsAreForwardedIfThatIsAskedFor(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := newRing(t, 2)
	a, b := r.hosts[0], r.hosts[1]
	r.holds(a)
	ofA := r.connect(1, a)
	b.hand.ServePorts([]netip.AddrPort{netip.AddrPortFrom(r.vips[0], ringPort)}, nil)
	b.hand.ServeRanges(map[netip.AddrPort]uint16{netip.AddrPortFrom(netip.IPv6Unspecified(), 7000): 9000}, nil)
	r.handsTo(b, a, Hand{OnlyFrontends: true})
	r.holds(b, a)
	r.alive("at the ports of frontends", ofA)

	b.hand.ServePorts(nil, nil)
	b.hand.ServeRanges(nil, nil)
	r.handsTo(b, a, Hand{OnlyFrontends: true})
	for _, c := range ofA {
		// A delayed acknowledgement may have brought the reset already. Only one call reports it.
		if _, err := io.WriteString(c, "x"); !errors.Is(err, syscall.ECONNRESET) {
			r.must(err)
			r.reset("at other ports", []*ringConn{c})
		}
	}
}

func TestConnectionsThatEndedUnseenArePruned(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := newRing(t, 2)
	a, b := r.hosts[0], r.hosts[1]
	r.handsTo(b, a, Hand{})
	r.holds(b)
	r.connect(3, b)
	_, err := b.flows.Reset(r.vips)
	r.must(err)
	open := r.connect(2, b)
	r.renew(b)
	r.alive("after pruning", open)
	r.must(space.In(b.ns, func() error {
		left, err := b.hand.conn.GetSetElements(b.hand.fams[0].own[1])
		if len(left) != 2 {
			t.Errorf("%d connections of IPv4 are noted, want 2", len(left))
		}
		return err
	}))
}

func TestIPv4ClientsOfADualStackDaemonAreFound(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := newRing(t, 1)
	a := r.hosts[0]
	r.holds(a)
	r.must(space.In(a.ns, func() error { return ringServe(a.name, netip.AddrPortFrom(netip.IPv6Unspecified(), 5432)) }))
	c, err := net.Dial("tcp", netip.AddrPortFrom(r.vips[0], 5432).String())
	r.must(err)
	_, err = c.Read(make([]byte, 1))
	r.must(err)
	n, err := a.flows.ResetIf(r.vips[:1], func(f Flow) bool { return f.VIP.Addr() == r.vips[0] })
	if n != 1 || err != nil {
		t.Fatalf("%d connections were reset, %v; want one", n, err)
	}
	r.reset("after the reset", []*ringConn{{c, a.name}})
}

// While a virtual MAC moves, the switch still sends its frames to the previous holder. That node
// has the address on its loopback, but drops the SYN, so the client connects to the new holder.
func TestASynToADepartedVirtualMACMakesNoConnection(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := newRing(t, 2)
	a, b := r.hosts[0], r.hosts[1]
	r.holds(b)
	r.holds(a, b)
	r.hands(true, a, b)
	r.must(netlink.NeighSet(&netlink.Neigh{
		LinkIndex: r.bridge.Attrs().Index, IP: r.vips[0].AsSlice(), State: netlink.NUD_PERMANENT,
		HardwareAddr: []byte{0, 0, 0x5e, 0, 1, 51},
	}))
	time.AfterFunc(300*time.Millisecond, func() { r.sends(a) })
	ofA := r.connect(1, a)
	time.Sleep(ownBegun)
	r.holds(b, a)
	r.alive("after the next move", ofA)
}

// B has just drained, but C still forwards by way of it. B routes packets, as any host with Docker.
func TestANodeThatHasDrainedRoutesNoForwardedPacketBack(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	r := newRing(t, 3)
	a, b, c := r.hosts[0], r.hosts[1], r.hosts[2]
	r.holds(a)
	ofA := r.connect(1, a)[:1]
	r.hands(true, c, b, a)
	r.holds(c, a)
	r.must(space.In(b.ns, func() error { return os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0) }))
	r.must(b.link.NeighSet(&netlink.Neigh{
		LinkIndex: b.eth.Attrs().Index, IP: r.vips[0].AsSlice(), State: netlink.NUD_PERMANENT, HardwareAddr: c.eth.Attrs().HardwareAddr,
	}))
	_, err := io.WriteString(ofA[0], "x")
	r.must(err)
	r.hands(true, c, a)
	_, err = ofA[0].Read(make([]byte, 1))
	r.must(err)
}
