//go:build e2e

package lab

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// addHosts adds a default gateway, and that many nodes of the fleet f.
func (s *stage) addHosts(f *fleet.Fleet, count int) {
	_, err := s.world.AddGateway("gateway")
	s.must(err)
	s.fleet, f.World, f.Dir = f, s.world, s.dir
	s.logsOnFailure()
	for i := range count {
		_, err := f.Add(fmt.Sprint("lb", i+1))
		s.must(err)
	}
}

// connection opens one long connection. The result fails the test if that was cut.
func (s *stage) connection(to netip.Addr) (intact func()) {
	st := &lab.Stream{Target: netip.AddrPortFrom(to, tcpPort), Every: 20 * time.Millisecond}
	s.background("a stream", func(ctx context.Context) error { return st.Run(ctx, s.client) })
	intact = func() {
		s.t.Helper()
		before := st.Report().Echoed
		s.until("the stream goes on", func() bool { return st.Report().Echoed > before+1 || !st.Report().Cut.IsZero() })
		if r := st.Report(); !r.Cut.IsZero() {
			s.t.Fatalf("the connection to %v was cut: %s", to, r.Why)
		}
	}
	intact()
	return intact
}

// powerOnAll boots the hosts that are off, and waits until the cluster is well.
func (s *stage) powerOnAll() {
	s.t.Helper()
	for _, n := range s.fleet.Nodes() {
		if !n.Runs() {
			s.must(n.Host.PowerOn())
			s.must(n.Start())
		}
	}
	s.wait("a cluster that is well", func(st *document.Status) bool {
		return fleet.Whole(st, len(s.fleet.Nodes())) && st.Verdict == document.OK && st.VIPs[0].Placed == st.VIPs[0].Holder
	})
}

func TestTwoHostsWithoutASetting(t *testing.T) {
	s := newWorld(t)
	s.addHosts(&fleet.Fleet{Binary: *binary}, 2)
	s.stageOn(webOf, echoOf)
	s.powerOnAll()
	s.parts(
		part{"the voter dies, and the other takes over", (*stage).voterOfTwoDies},
		part{"both are patched", (*stage).patchBoth},
	)
}

func (s *stage) voterOfTwoDies() {
	voter, other := s.fleet.Node("lb1"), s.fleet.Node("lb2")
	since := time.Now()
	s.must(voter.Host.PowerOff())
	s.moves(voter, since)
	s.stays(since)

	intact, since := s.connection(vip), time.Now()
	changed := strings.Replace(s.config(), "least_conn", "round_robin", 1)
	if err := other.Apply(s.ctx, changed, "accepted"); err == nil || !strings.Contains(err.Error(), "lb1 does not run revision 2") {
		s.t.Fatalf("a change on the survivor: %v, want that only the dead node lacks it", err)
	}
	s.skein(other, "cluster", "takeover", "--yes") // Scripts may still have this step.
	s.powerOnAll()
	if r := s.nobodyNoticed("a takeover and a return", since); r.after != other.Name {
		s.t.Errorf("the address went to %s", r.after)
	}
	intact()
}

func (s *stage) patchBoth() {
	since, nodes := time.Now(), s.fleet.Nodes()
	for i, n := range nodes {
		s.skein(n, "node", "drain", n.Name, "--drain", "1s")
		s.must(n.Stop(s.ctx))
		s.must(n.Host.PowerOff())
		s.skein(nodes[1-i], "node", "enable", n.Name) // This is a change, so the vote was passed on.
		s.powerOnAll()
	}
	s.nobodyNoticed("patching both hosts", since)
}
