//go:build e2e

package lab

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/lab"
)

// A second subnet shares the lab's link.
var (
	otherSubnetVIP    = netip.MustParsePrefix("198.19.0.100/24")
	otherSubnetClient = netip.MustParsePrefix("198.19.0.9/24")
)

// connectInOtherSubnet gives the VIP an address in a subnet in which the hosts have none, and
// returns a connection from there. Other clients keep the drain going.
func (s *pauseStage) connectInOtherSubnet() (c *lab.Connection) {
	s.must(s.client.AddAddr(otherSubnetClient))
	s.reload(strings.Replace(s.text, `/64"]`, fmt.Sprintf(`/64", "%v"]`, otherSubnetVIP), 1))
	s.until("the new address is served", func() bool {
		c, _ = s.client.Connect(s.ctx, netip.AddrPortFrom(otherSubnetVIP.Addr(), tcpPort))
		return c != nil
	})
	s.connect(4)
	return c
}

// routeOtherSubnet gives each host a route that covers the other subnet while it lacks the VIP.
func (s *pauseStage) routeOtherSubnet(route string) {
	for _, n := range s.fleet.Nodes() {
		_, err := n.Host.Output(s.ctx, "ip", strings.Fields("route add "+fmt.Sprintf(route, "198.19.0.0/16"))...)
		s.must(err)
	}
}

// The hosts have no route to the client without the VIP, or their gateway does not reach it. In the
// first case the client only listens.
func TestASwitchoverResetsOnlyTheSessionsWhoseRouteLeaves(t *testing.T) {
	for name, hasRoute := range map[string]bool{"no route": false, "a gateway that drops the packets": true} {
		t.Run(name, func(t *testing.T) {
			s := newPauseStage(t, pauseSetup{nodes: 2, top: longGrace, vip: `interface = "eth0"`})
			if !hasRoute {
				s.routeOtherSubnet("unreachable %s")
			}
			stranded, from := s.connectInOtherSubnet(), s.active()
			s.skein(from, "vip", "move", "public", "--no-wait")
			if hasRoute {
				stranded.Send(100)
			}
			s.allEnd(stranded)
			s.intact("a switchover")
			s.until("the node reports the reset", func() bool {
				return strings.Contains(s.skein(from, "node", "show", from.Name, "-o", "json"), "the route to the client has left with the VIP")
			})
		})
	}
}

// The client's own address in the hosts' subnet stands for a router between both subnets.
func TestASwitchoverKeepsASessionThatTheHostsRouterReaches(t *testing.T) {
	s := newPauseStage(t, pauseSetup{nodes: 2, top: longGrace, vip: `interface = "eth0"`})
	s.routeOtherSubnet("%s via " + s.client.Addr.String())
	routed, from := s.connectInOtherSubnet(), s.active()
	s.skein(from, "vip", "move", "public", "--no-wait")
	s.wait("the previous node to examine its connections", func(st *document.Status) bool {
		i := slices.IndexFunc(st.Nodes, func(n document.NodeStatus) bool { return n.Name == from.Name })
		examined := func(p document.ParkedVIP) bool { return !p.Unexamined }
		return st.Nodes[i].Report != nil && slices.ContainsFunc(st.Nodes[i].Report.Parked, examined)
	})
	s.conns = append(s.conns, routed)
	s.intact("a switchover")
}

// One VIP of a group is the client's router, and the hosts translate its connections to the other.
func TestASwitchoverKeepsAConnectionThroughANATGateway(t *testing.T) {
	s := newPauseStage(t, pauseSetup{nodes: 2, top: longGrace, vip: `group = "gateway"`})
	run := func(h *lab.Host, command ...string) {
		_, err := h.Output(s.ctx, command[0], command[1:]...)
		s.must(err)
	}
	for i, n := range s.fleet.Nodes() {
		s.must(n.Host.AddAddr(netip.PrefixFrom(netip.AddrFrom4([4]byte{198, 19, 0, byte(1 + i)}), 24)))
		s.must(n.Host.Sysctl("net.ipv4.ip_forward", "1"))
		run(n.Host, find(t, "nft")["nft"], fmt.Sprintf(`add table ip gateway
add chain ip gateway out { type nat hook postrouting priority 100; ip saddr %v snat to %v; }`, otherSubnetClient.Addr(), vip))
	}
	s.reload(s.text + fmt.Sprintf("vip \"inside\" {\n  address = \"%v\"\n  group   = \"gateway\"\n}\n", otherSubnetVIP))
	s.must(s.client.AddAddr(otherSubnetClient))
	run(s.client, "ip", "route", "add", s.db.Addr().String(), "via", otherSubnetVIP.Addr().String())
	var through *lab.Connection
	s.until("the gateway works", func() bool {
		through, _ = s.client.Connect(s.ctx, s.db)
		return through != nil
	})
	s.connect(2) // These keep the drain going.

	from := s.active()
	s.skein(from, "vip", "move", "public", "--no-wait")
	s.wait("the previous node to pass the connection on", func(st *document.Status) bool {
		i := slices.IndexFunc(st.Nodes, func(n document.NodeStatus) bool { return n.Name == from.Name })
		passed := func(p document.ParkedVIP) bool { return p.Gateway && p.Forwarding == document.ForwardingArrives }
		return st.Nodes[i].Report != nil && slices.ContainsFunc(st.Nodes[i].Report.Parked, passed)
	})
	s.conns = append(s.conns, through)
	s.intact("a switchover")
}
