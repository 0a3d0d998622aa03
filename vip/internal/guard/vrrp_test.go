package guard

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/space"
	"github.com/skeinlb/skein/vip/vrrp"
)

func addrsOf(s string) (addrs []netip.Addr) {
	for a := range strings.FieldsSeq(s) {
		addrs = append(addrs, netip.MustParseAddr(a))
	}
	return addrs
}

// keepalived with another list of addresses drops all that our router says: it becomes active beside it, whatever its priority. Ours yields, and says
// what the difference is, until that router advertises what we have.
func TestARouterWithOtherAddressesIsYieldedTo(t *testing.T) {
	prefixes := []netip.Prefix{netip.MustParsePrefix("2001:db8::10/64"), netip.MustParsePrefix("fe80::10/64")}
	set := model.VRRP{ID: 51, Version: 3, Priority: 200, Interval: time.Second}
	conf := model.RouterConfig(&set, prefixes)
	if got := conf.Addresses[0]; got != prefixes[1].Addr() {
		t.Errorf("the list begins with %v, want the link-local address", got)
	}
	conf.Local = netip.MustParseAddr("fe80::1")
	r := &router{Router: vrrp.New(conf), set: set}
	r.Startup(0)
	r.Assume(1)
	from := netip.MustParseAddr("fe80::2")
	hear := func(priority uint8, addrs string) {
		r.heard = vrrp.Advert{Version: vrrp.V3, ID: 51, Priority: priority, Interval: time.Second, Addresses: addrsOf(addrs)}
		r.compare(from)
		if why := r.Hear(2, &r.heard, from); why != "" {
			t.Fatal(why)
		}
	}
	hear(100, "fe80::10 2001:db8::10")
	if r.State() != vrrp.Active || r.differs != "" {
		t.Fatalf("after a router of lower priority with the same list: %v, %q", r.State(), r.differs)
	}
	hear(100, "2001:db8::10")
	const want = "fe80::2 advertises 2001:db8::10, and this vip has fe80::10, 2001:db8::10"
	if r.State() != vrrp.Backup || r.differs != want {
		t.Errorf("after one with another list: %v, %q; want it to yield, and %q", r.State(), r.differs, want)
	}
	hear(0, "2001:db8::10")
	if r.State() != vrrp.Backup || r.Next() > 2+int64(time.Second) {
		t.Errorf("after its good-bye: %v until %d, want a backup that takes over soon", r.State(), r.Next())
	}
	hear(100, "2001:db8::10 fe80::10")
	if r.differs != "" {
		t.Errorf("after it was given the same list: %q", r.differs)
	}
}

// Addresses in a group are on the link while our router is the active one; those in none always.
func TestARoutersAddressesAreOnTheLinkWhileItIsActive(t *testing.T) {
	g := &guard{vips: []*vip{{}}}
	is := func(when string, want bool) {
		t.Helper()
		if got := g.routed(0); got != want {
			t.Errorf("%s: %v, want %v", when, got, want)
		}
	}
	is("in no group", true)
	r := &router{fd: -1}
	g.vips[0].router = r
	is("it could not join", false)
	r.Router = vrrp.New(vrrp.Config{ID: 1, Version: vrrp.V3, Priority: 100, Interval: time.Second, Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.10")}})
	is("not started", false)
	r.Startup(0)
	is("backup", false)
	r.Assume(0)
	is("active", true)
	r.Shutdown()
	is("ended", false)
}

// The guard wakes up for the router whose turn is next, and for none that takes no part.
func TestARoutersTurnWakesTheGuard(t *testing.T) {
	made := func(fd int, started int64) *router {
		r := &router{fd: fd, Router: vrrp.New(vrrp.Config{
			ID: 1, Version: vrrp.V3, Priority: 1, Interval: time.Second, Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.10")},
		})}
		if started > 0 {
			r.Startup(started)
		}
		return r
	}
	g := &guard{vips: []*vip{{router: made(-1, 1)}, {router: made(3, 0)}, {}}}
	if got := g.nextRouter(); got != 1<<63-1 {
		t.Errorf("nobody takes part, and the next turn is at %v", got)
	}
	g.vips = append(g.vips, &vip{router: made(3, int64(time.Hour))}, &vip{router: made(4, int64(time.Minute))})
	if got, want := g.nextRouter(), g.vips[4].router.Next(); got != want || want == 0 {
		t.Errorf("the next turn is at %v, want %v", got, want)
	}
}

// The host lacks the addresses from which two routers would send. Then it gets that of the second.
func TestAGroupThatCannotBeJoinedBlocksNoOther(t *testing.T) {
	if !space.Enter(t) {
		return
	}
	l := newLab(t, 1)
	l.vips = nil
	var placements []model.Placement
	for i, name := range []string{"a", "b"} {
		group := &model.VRRP{ID: uint8(51 + i), Version: 3, Priority: 100, Interval: time.Second}
		group.Peers[0], group.Peers[1] = netip.AddrFrom4([4]byte{198, 18, 0, byte(71 + i)}), netip.MustParseAddr("198.18.0.100")
		l.vips = append(l.vips, model.VIP{
			Name: name, Interface: l.nodes[0].eth.Attrs().Name, VRRP: group,
			Addresses: []netip.Prefix{netip.PrefixFrom(netip.AddrFrom4([4]byte{198, 18, 0, byte(51 + i)}), 24)},
		})
		placements = append(placements, model.Placement{VIP: name, Node: labName(0), Epoch: model.Epoch{Generation: 1, Index: 1}})
	}
	setup := l.setup(0)
	setup.Placements = placements
	l.nodes[0].tell(order{Setup: setup})
	l.untilState("neither group is joined", func(s model.State) bool { return s.Routers["a"].Why != "" && s.Routers["b"].Why != "" })
	source, err := netlink.ParseAddr("198.18.0.72/24")
	if err == nil {
		err = l.nodes[0].link.AddrAdd(l.nodes[0].eth, source)
	}
	if err != nil {
		t.Fatal(err)
	}
	l.untilState("the second group is joined", func(s model.State) bool { return s.Routers["b"].Why == "" && s.Routers["b"].State != "initialize" })
}
