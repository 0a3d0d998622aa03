//go:build e2e && long

package lab

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// Nodes in three subnets announce one address, and the router shares the flows. It sends many of
// them to another node whenever one comes or goes.
func TestECMPKeepsTheConnectionsOfLivingNodes(t *testing.T) { playECMP(t, "BIRD") }

func playECMP(t *testing.T, daemon string) {
	needsEBPF(t)
	r := newRacksIn(t, daemon, []int{1, 2, 3, 1}, nil)
	r.db = viaOf(r.stage, r.host("db2"))
	s := &spreadStage{stage: r.stage, targets: []netip.AddrPort{netip.AddrPortFrom(bgpVIP, tcpPort), netip.AddrPortFrom(bgpVIP6, tcpPort)}}
	routedTo := func(but *fleet.Node) {
		t.Helper()
		var names []string
		for _, n := range r.fleet.Nodes() {
			if n != but {
				names = append(names, n.Name)
			}
		}
		s.serving(names...)
		r.until("the router sends to "+strings.Join(names, ", "), func() bool {
			return slices.Equal(r.router.NextHops(bgpVIP), names) && slices.Equal(r.router.NextHops(bgpVIP6), names)
		})
	}
	joiner := r.fleet.Node("lb4")
	r.wait("a cluster that takes secrets", func(s *document.Status) bool { return s.AsOf.Quorum })
	r.setSecret("tor", r.bgp.Password)
	r.apply("defaults {\n  timeouts {\n    client = \"1h\"\n    server = \"1h\"\n  }\n}\n" + r.config("", "spread = true"))
	r.ready()
	r.must(joiner.Stop(r.ctx))
	routedTo(joiner)
	s.refill()
	for _, share := range s.serving("lb1", "lb2", "lb3").Shares {
		if share.PassedPackets > 0 {
			t.Errorf("%s has passed %d packets on, and no node has come or gone", share.Node, share.PassedPackets)
		}
	}
	r.restart(joiner)
	routedTo(nil)
	s.intact("a join")
	for round := range *runs {
		n := r.fleet.Nodes()[1+round%3]
		s.reshuffle()
		r.skein("node", "drain", n.Name, "--drain", "1h", "--no-wait")
		routedTo(n)
		s.intact("a drain")
		r.skein("node", "enable", n.Name)
		routedTo(nil)
		s.intact("the end of a drain")
		r.skein("node", "upgrade", n.Name, "--drain", "1h")
		s.intact("an upgrade")

		s.fail("power loss", n, n.Host.PowerOff)
		routedTo(n)
		s.refill()
		r.ended(n)
		r.must(n.Host.PowerOn())
		r.restart(n)
		routedTo(nil)
		s.intact("a return")
	}
}
