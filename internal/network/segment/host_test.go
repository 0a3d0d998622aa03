package segment

import (
	"net/netip"
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/skeinlb/skein/internal/testkit/need"
)

func TestTheHostsTablesAreReadAgainOnlyAfterAChange(t *testing.T) {
	need.Sysctls(t)
	p := newPlace(t, "198.18.0.100")
	var host Host
	defer host.Close()
	const renew = "address replace 198.18.0.100/32 dev eth0 valid_lft 300 preferred_lft 300"
	p.must(p.nodes[0].Run(func() error { // Its autoconfiguration would be a change too.
		return os.WriteFile("/proc/sys/net/ipv6/conf/all/disable_ipv6", []byte("1"), 0)
	}))
	var last []netip.Addr
	for _, step := range []struct {
		command     string
		has, cached bool
		gateways    int
	}{
		{command: "link show eth0"},
		{command: "link show eth0", cached: true},
		{command: renew, has: true},
		{command: renew, has: true}, // The address has brought its local route.
		{command: renew, has: true, cached: true},
		{command: "address del 198.18.0.100/32 dev eth0"},
		{command: renew, has: true},
		{command: "route add default via 198.18.0.3", has: true, gateways: 1},
		{command: "route add 198.19.0.0/24 via 198.18.0.3", has: true, cached: true, gateways: 1},
		{command: "route del 198.19.0.0/24", has: true, cached: true, gateways: 1},
		{command: "route add default via 198.18.0.4 table 7", has: true, cached: true, gateways: 1},
		{command: "route del default", has: true},
		{command: "route add default via 198.18.0.3", has: true, gateways: 1},
		{command: "link set eth0 down", has: true}, // The kernel does not announce the route's end.
	} {
		p.ip(p.nodes[0], step.command)
		p.must(p.nodes[0].Run(func() error {
			now, gateways := host.Addresses(), host.Gateways(nil)
			if slices.Contains(now, p.vips[0].Addresses[0]) != step.has || len(gateways) != step.gateways {
				t.Errorf("after %q: addresses %v, gateways %v", step.command, now, gateways)
			}
			if step.cached && (&now[0] != &last[0] || host.hops == nil) {
				t.Errorf("after %q the tables were not kept", step.command)
			}
			last = now
			return nil
		}))
	}
}

func TestAnyRouteCanChangeWhetherAServerHasOne(t *testing.T) {
	p := newPlace(t, "198.18.0.100")
	var host Host
	defer host.Close()
	for _, step := range []struct {
		command string
		routed  bool
	}{
		{"route add 198.19.0.0/16 via 198.18.0.3", true},
		{"route add unreachable 198.19.7.0/24", false},
		{"route del 198.19.7.0/24", true},
		{"route del 198.19.0.0/16", false},
	} {
		p.ip(p.nodes[0], step.command)
		p.must(p.nodes[0].Run(func() error {
			if got := host.HasRoute(netip.MustParseAddr("198.19.7.1")); got != step.routed {
				t.Errorf("after %q: got %t, want %t", step.command, got, step.routed)
			}
			return nil
		}))
	}
}

func TestAVIPIsReportedAsTheSourceOnlyBesideAnAddressOfTheHost(t *testing.T) {
	p := newPlace(t, "198.18.0.100")
	var host Host
	defer host.Close()
	vips := []netip.Addr{netip.MustParseAddr("198.18.0.100"), netip.MustParseAddr("198.19.0.1"), netip.MustParseAddr("198.19.0.100")}
	for _, step := range []struct {
		command string
		want    []netip.Addr
	}{
		{"address add 198.18.0.100/24 dev eth0", nil}, // The host's own address was first.
		{"address add 198.19.0.1/24 dev eth0", nil},   // The host has none in this subnet.
		{"address add 198.19.0.100/24 dev eth0", nil},
		{"address add 198.19.0.2/24 dev eth0", vips[1:2]},
		{"address del 198.19.0.2/24 dev eth0", nil},
	} {
		p.ip(p.nodes[0], step.command)
		p.must(p.nodes[0].Run(func() error {
			if got := host.SourceVIPs(vips); !slices.Equal(got, step.want) {
				t.Errorf("after %q: got %v, want %v", step.command, got, step.want)
			}
			return nil
		}))
	}
}

func TestALookIsCalmOnlyWhileAnotherNodeGreets(t *testing.T) {
	p := newPlace(t, "198.18.0.100")
	if !p.watch[0].Calm() {
		t.Error("a watch without interfaces is not calm")
	}
	p.after(3)
	if !p.watch[0].Calm() {
		t.Error("a node that is greeted is not calm")
	}
	p.ip(p.nodes[1], "link set eth0 down")
	p.after(2)
	if p.watch[0].Calm() {
		t.Error("a node that is about to call its neighbours is calm")
	}
}

// A strict router ignores a request from another subnet, so the kernel does not send one either.
func TestTheGatewayIsAskedFromItsOwnSubnet(t *testing.T) {
	need.Sysctls(t)
	p := newPlace(t, "198.18.0.100")
	router, err := p.world.AddHost("router")
	p.must(err)
	p.must(router.Sysctl("net.ipv4.conf.eth0.arp_ignore", "2"))
	p.ip(router, "address add 198.19.0.254/24 dev eth0")
	p.ip(p.nodes[0], "address add 198.19.0.1/24 dev eth0")
	p.ip(p.nodes[0], "route replace default via 198.19.0.254")
	if got := p.after(6)[0]; got.Gateways != 1 {
		t.Errorf("the node has %+v", got)
	}
	var host Host
	defer host.Close()
	p.must(p.nodes[0].Run(func() error {
		sender := func(vips ...netip.Addr) netip.Addr {
			return netip.AddrFrom4([4]byte(host.Gateways(vips)[0].Request[arpSender:]))
		}
		own := netip.MustParseAddr("198.19.0.1")
		if got := sender(); got != own {
			t.Errorf("the guard would ask from %v", got)
		}
		if got := sender(own); got != p.nodes[0].Addr {
			t.Errorf("with only a VIP in that subnet, the guard would ask from %v", got)
		}
		return nil
	}))
}

// The nodes of another cluster greet in a VLAN of the same trunk.
func TestANodeInAnotherVLANIsNoNeighbour(t *testing.T) {
	p := newPlace(t, "198.18.0.100")
	p.after(4)
	stranger := netip.MustParseAddr("198.19.0.1")
	for tag, want := range []int{1, 2} {
		frame := arpRequest([6]byte{}, [6]byte{2, 0, 0, 0, 0, 66}, stranger, stranger)
		copy(frame[arpTargetMAC:], greeting[:])
		// The VLAN 0 only carries a priority, so it is this network.
		p.watch[1].links[p.vips[0].Interface].send(arp, slices.Insert(frame, etherType, 0x81, 0, 0, byte(7-7*tag)))
		if got := p.after(2)[0]; got.Nodes != want {
			t.Errorf("got %+v, want %d nodes", got, want)
		}
	}
}

func TestTheRouteToAClientFollowsTheTables(t *testing.T) {
	p := newPlace(t, "198.18.0.100")
	var host Host
	defer host.Close()
	router := netip.MustParseAddr("198.18.0.3")
	for _, step := range []struct {
		command string
		want    *Route
	}{
		{"route add 198.19.0.0/16 via 198.18.0.3 metric 7", &Route{Bits: 16, Via: router, Metric: 7, Main: true}},
		{"route add 198.19.7.0/24 dev eth0 proto 194", &Route{Bits: 24, Main: true, OfVIP: true}},
		{"route add unreachable 198.19.7.0/25", nil},
	} {
		p.ip(p.nodes[0], step.command)
		p.must(p.nodes[0].Run(func() error {
			// The host does not have this source.
			if got := host.RouteTo(netip.MustParseAddr("198.19.7.1"), p.vips[0].Addresses[0]); !reflect.DeepEqual(got, step.want) {
				t.Errorf("after %q: got %+v, want %+v", step.command, got, step.want)
			}
			return nil
		}))
	}
}
