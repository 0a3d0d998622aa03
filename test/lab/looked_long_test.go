//go:build e2e && long

package lab

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// TestAnAddressGoesToWhoFindsServersUp cuts the cable of the node that is next in line, and mends it: until it has looked at the servers again, it
// takes all of them for down. Then the holder stops. Nobody notices, as the address goes to the other node.
func TestAnAddressGoesToWhoFindsServersUp(t *testing.T) {
	s := newCluster(t, webOf, echoOf)
	s.trafficOn(strings.Replace(s.config(), `interval = "500ms"`, "interval = \"4s\"\n    rise     = 20", 1))
	holder := s.holding()
	next := s.fleet.Nodes()[slices.IndexFunc(s.fleet.Nodes(), func(n *fleet.Node) bool { return n != holder })]
	s.whole()
	s.must(s.world.Unplug(next.Host))
	down := func() bool {
		status, err := next.Status(s.ctx)
		if err != nil {
			return false
		}
		own := status.Nodes[slices.IndexFunc(status.Nodes, func(n document.NodeStatus) bool { return n.Name == next.Name })].Report
		return own != nil && !slices.ContainsFunc(own.Servers, func(r document.ServerReport) bool { return r.Backend == "shop" && r.Up })
	}
	s.until(next.Name+" finds all servers down", down)
	s.must(s.world.Heal())
	s.whole()
	if !down() {
		t.Fatalf("%s has looked already: nothing is shown by this", next.Name)
	}
	since := time.Now()
	s.must(holder.Stop(s.ctx))
	s.nobodyNoticed("orderly stop", since)
}
