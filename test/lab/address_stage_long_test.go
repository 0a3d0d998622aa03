//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// addressStage is a cluster whose addresses are all on one node.
type addressStage struct {
	*stage
	heard lab.Announcements
	addrs []netip.Addr
}

func newAddressStage(t *testing.T) *addressStage {
	s := &addressStage{stage: newCluster(t, webOf, echoOf)}
	s.background("the listener", func(ctx context.Context) error { return s.heard.Run(ctx, s.client) })
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(s.fleet.Voting(ctx))
	return s
}

// configure applies one group of so many vips, each with so many addresses.
func (s *addressStage) configure(vips, each int) {
	var text strings.Builder
	s.addrs = nil
	next := netip.MustParseAddr("198.18.8.0")
	for i := range vips {
		var list []string
		for range each {
			next = next.Next()
			s.addrs, list = append(s.addrs, next), append(list, fmt.Sprintf(`"%v/32"`, next))
		}
		fmt.Fprintf(&text, "vip \"v%d-of-%dx%d\" {\n address = [%s]\n interface = \"eth0\"\n group = \"all\"\n}\n", i, vips, each, strings.Join(list, ", "))
	}
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	s.must(s.fleet.Nodes()[0].Apply(ctx, text.String(), "many addresses"))
}

// allOn waits until a node other than except has announced all addresses and has them on its
// interface. It returns that node, and the time of the last announcement.
func (s *addressStage) allOn(except string) (holder *fleet.Node, at time.Time) {
	s.t.Helper()
	s.until("one node has announced all addresses", func() bool {
		var counts map[string]int
		counts, at = s.heard.Holders(s.world, s.addrs)
		for name, n := range counts {
			if holder = s.fleet.Node(name); n < len(s.addrs) || name == except || holder == nil {
				return false
			}
		}
		have, err := holder.Host.Addrs()
		return err == nil && len(slices.DeleteFunc(have, func(p netip.Prefix) bool { return !slices.Contains(s.addrs, p.Addr()) })) >= len(s.addrs)
	})
	return holder, at
}

// ready waits until every node could take the addresses, and returns their holder.
func (s *addressStage) ready() *fleet.Node {
	s.wait("all nodes to be ready", func(st *document.Status) bool {
		return fleet.Whole(st, len(s.fleet.Nodes())) && !slices.ContainsFunc(st.Nodes, func(n document.NodeStatus) bool {
			return n.Report == nil || slices.ContainsFunc(n.Report.Peers, func(p document.PeerReport) bool { return !p.Fit })
		})
	})
	holder, _ := s.allOn("")
	return holder
}
