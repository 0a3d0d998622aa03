package drain

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/network/segment"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// fixedNetwork is a host with these addresses on the VIP's link, and one route for every client.
type fixedNetwork struct {
	subnets []netip.Prefix
	route   *segment.Route
}

func (n fixedNetwork) Subnets(string) []netip.Prefix          { return n.subnets }
func (n fixedNetwork) RouteTo(_, _ netip.Addr) *segment.Route { return n.route }

func parsed(t *testing.T, text string) *config.Config {
	t.Helper()
	c, found := config.Parse("edge.hcl", []byte(text))
	if c == nil {
		t.Fatal(found)
	}
	return c
}

func TestAConnectionIsStrandedOnlyIfItsRouteLeavesWithTheVIP(t *testing.T) {
	const (
		block, single, six = `address = "192.0.2.6/29"`, "interface = \"eth0\"\naddress = \"192.0.2.6/32\"", `address = "2001:db8::6/64"`
		gateway            = "\nip_route {\nto = \"0.0.0.0/0\"\nvia = \"192.0.2.5\"\n}"
		gateway6           = "\nip_route {\nto = \"::/0\"\nvia = \"2001:db8::5\"\n}"
		onLink             = "\nip_route { to = \"192.0.2.5/32\" }"
		near, far, far6    = "192.0.2.3", "203.0.113.9", "2001:db8:9::9"
		private, public    = "198.51.100.1/24", "192.0.2.1/29"
	)
	ofVIP, ownDefault := &segment.Route{OfVIP: true, Main: true}, &segment.Route{Main: true, Metric: 100}
	for name, c := range map[string]struct {
		vip, own, client string
		route            *segment.Route
		want             routeFate
	}{
		"behind the VIP's gateway":        {block + gateway, private, far, ofVIP, routeLost},
		"whose route is gone":             {block + gateway, private, far, ownDefault, routeReplaced},
		"with no route left":              {block + gateway, private, far, nil, routeLost},
		"a neighbour in the VIP's subnet": {block, private, near, ownDefault, routeReplaced},
		"a link without an address":       {single + onLink + gateway, "", far, ofVIP, routeLost},
		"IPv6 whose route is gone":        {six + gateway6, "", far6, nil, routeLost},

		"a host with an address there":    {block + gateway, public, far, ofVIP, routeKept},
		"and a route that has a source":   {block + gateway, public, far, ownDefault, routeKept},
		"a host with its own gateway":     {block, private, far, ownDefault, routeKept},
		"a longer route of the host":      {block + gateway, private, far, &segment.Route{Main: true, Bits: 24}, routeKept},
		"the host's route to the subnet":  {block, private, near, &segment.Route{Main: true, Bits: 29, Metric: 100}, routeKept},
		"a rule of the host":              {block + gateway, private, far, &segment.Route{}, routeKept},
		"a link with another address":     {single + onLink + gateway, private, far, ofVIP, routeKept},
		"IPv6 whose route is still there": {six + gateway6, "", far6, ofVIP, routeKept},
	} {
		all := parsed(t, "vip \"v\" {\n"+c.vip+"\n}\n")
		at := all.VIPs[0].Addresses[0].Addr()
		network := fixedNetwork{[]netip.Prefix{netip.PrefixFrom(at, at.BitLen())}, c.route}
		if c.own != "" {
			network.subnets = append(network.subnets, netip.MustParsePrefix(c.own))
		}
		routes := New(Options{Network: network}).ownSubnets(all, nil).routesOf(all.VIPs[0], "eth0")
		f := vip.Flow{VIP: netip.AddrPortFrom(at, 80), Client: netip.AddrPortFrom(netip.MustParseAddr(c.client), 1)}
		if got := fateOfRoute(network, routes, f); got != c.want {
			t.Errorf("%s: fate %v, want %v", name, got, c.want)
		}
	}
}

func TestUnknownPacketsReturnOnlyWhereTheLastNodeMustNotResetThem(t *testing.T) {
	const member = "vip %q {\naddress = %q\ngroup = \"g\"\n}\n"
	network := fixedNetwork{subnets: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix("198.51.100.1/24")}}
	for text, hops := range map[string]int{
		`vip "v" { address = "192.0.2.6/24" }`:                                  1,
		`vip "v" { address = "203.0.113.6/24" }`:                                2,
		fmt.Sprintf(member+member, "v", "192.0.2.6/24", "w", "192.0.2.7/24"):    1,
		fmt.Sprintf(member+member, "v", "192.0.2.6/24", "w", "198.51.100.6/24"): 2,
	} {
		v := &state.View{Config: parsed(t, text), Placements: map[string]state.Placement{"v": {VIP: "v", Node: "lb2"}}}
		hands := New(Options{Node: "lb2", Network: network}).forwardings(v, ringState("lb2=held lb1=parked"))
		if len(hands) != 1 || hands[0].Hops != hops {
			t.Errorf("%s: got %+v, want %d hops", text, hands, hops)
		}
	}
}
