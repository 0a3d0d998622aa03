//go:build e2e

package lab

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// newUpgradable is a world whose fleet has no nodes yet. install puts nextVersion on its hosts.
func newUpgradable(t *testing.T) (s *stage, install func()) {
	s = newWorld(t)
	s.fleet = &fleet.Fleet{World: s.world, Binary: *binary, Agent: filepath.Join(s.dir, "skein"), Dir: s.dir}
	s.place(copyOf(*binary))
	next := filepath.Join(s.dir, "next")
	s.must(s.builds(next, nextVersion)())
	return s, func() {
		s.place(copyOf(next))
		s.wait("the nodes to see the new binary", func(st *document.Status) bool {
			unaware := func(n document.NodeStatus) bool { return n.Report == nil || n.Report.Program.Version != nextVersion }
			return !slices.ContainsFunc(st.Nodes, unaware)
		})
	}
}

// newUpgradablePair is a pair with a tie-break under traffic, on whose hosts nextVersion is installed.
func newUpgradablePair(t *testing.T) *stage {
	s, install := newUpgradable(t)
	s.head = fmt.Sprintf("cluster {\n  pair = \"tiebreak\"\n  tiebreak = %q\n}\n", s.host("gateway").Addr)
	s.logsOnFailure()
	for _, name := range []string{"lb1", "lb2"} {
		_, err := s.fleet.Add(name)
		s.must(err)
	}
	s.stageOn(webOf, echoOf)
	s.ready()
	install()
	return s
}

// upgradeCluster runs `skein cluster upgrade` on n.
func (s *stage) upgradeCluster(n *fleet.Node, flags ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	return n.Skein(ctx, append([]string{"cluster", "upgrade", "--yes"}, flags...)...)
}

// requireUntouched fails unless n has held its VIP without a break since it reported before.
func (s *stage) requireUntouched(n *fleet.Node, before document.HeldVIP) {
	s.t.Helper()
	held := s.agentOf(n.Name).VIPs
	if len(held) != 1 || held[0].Epoch != before.Epoch || held[0].Since.Sub(before.Since) > time.Second {
		s.t.Errorf("%s holds %+v, want still %+v", n.Name, held, before)
	}
}

// The guards of a pair stay as they are under --keep-rollback, and follow at --finish. The VIP stays
// with its connections. Afterwards the new guards carry out a failover.
func TestGuardsFollowAnUpgrade(t *testing.T) {
	s := newUpgradablePair(t)
	c := s.cargo()
	holder, since := s.holding(), time.Now()
	before := s.agentOf(holder.Name)
	requireGuards := func(version string) {
		t.Helper()
		for _, n := range s.fleet.Nodes() {
			if g := s.agentOf(n.Name).Guard; g.Version != version || g.Gate != before.Guard.Gate || g.RealTime != before.Guard.RealTime {
				t.Errorf("the guard of %s reports %+v, want %s and otherwise %+v", n.Name, g, version, before.Guard)
			}
		}
	}
	_, err := s.upgradeCluster(holder, "--keep-rollback")
	s.must(err)
	requireGuards(before.Guard.Version)
	_, err = s.upgradeCluster(holder, "--finish")
	s.must(err)
	requireGuards(nextVersion)

	s.nobodyNoticed("the upgrade of the guards", since)
	s.requireUntouched(holder, before.VIPs[0])
	c.arrived("after the upgrade")

	since = time.Now()
	s.must(holder.Host.PowerOff())
	s.moves(holder, since)
	s.stays(since)
}
