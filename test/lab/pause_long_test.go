//go:build e2e && long

package lab

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// Every host pauses in turn, with the default timers.
func TestPausesOfEveryHostCostNoConnection(t *testing.T) {
	serial(t)
	for name, c := range map[string]pauseSetup{
		"single on three": {nodes: 3, backend: `balance = "single"`},
		"strict on three": {nodes: 3, top: "cluster { without_majority = \"stop\" }\n", vip: "virtual_mac = 7"},
		"spread on two":   {nodes: 2, vip: "spread = true"},
		"spread on three": {nodes: 3, vip: "spread = true"},
	} {
		t.Run(name, func(t *testing.T) {
			needsEBPF(t)
			alone(t)
			s := newPauseStage(t, c)
			for _, length := range []time.Duration{500 * time.Millisecond, 2300 * time.Millisecond} {
				for _, n := range s.fleet.Nodes() {
					s.active()
					s.connect(20)
					s.must(n.Host.Pause())
					for _, c := range s.conns {
						c.Send(1)
					}
					time.Sleep(length)
					s.must(n.Host.Resume())
					s.intact("a pause of " + n.Name + " for " + length.String())
				}
			}
		})
	}
}

// Idle clients are known from the dead host's list, and young ones from their packets.
func TestAllClientsAreResetAfterTheGrace(t *testing.T) {
	alone(t)
	s := newPauseStage(t, pauseSetup{nodes: 2})
	n := s.active()
	s.connect(20)
	s.reported(n, 20)
	s.connect(20)
	s.must(n.Host.PowerOff())
	began := time.Now()
	for _, c := range s.conns[20:] {
		c.Send(1)
	}
	s.allEnd(s.conns...)
	t.Logf("the last reset came %v after the power loss", time.Since(began).Round(time.Millisecond))
}

// reported waits until the peer of n knows so many of its connections.
func (s *pauseStage) reported(n *fleet.Node, count int) {
	s.wait("the connections to be reported", func(st *document.Status) bool {
		for _, o := range st.Nodes {
			if o.Name != n.Name && o.Report != nil && o.Report.Peers[0].Connections >= count {
				return true
			}
		}
		return false
	})
}

// A pair of the last release is upgraded in place, which leaves its guards old. They are restarted
// one after the other, and the pair fails over in both directions in between.
func TestAPairFailsOverWhileItsGuardsDiffer(t *testing.T) {
	old := lastRelease(t)
	alone(t)
	s := newPauseStage(t, pauseSetup{nodes: 2, agent: old})
	s.connect(20)
	s.place(copyOf(*binary))
	for _, n := range s.fleet.Nodes() {
		s.skein(n, "node", "upgrade", n.Name, "--drain", "5m")
		s.whole()
		s.intact("the upgrade of " + n.Name)
	}
	reboot := func(n *fleet.Node) {
		s.conns = nil
		s.must(n.Host.PowerOff())
		s.takenOver(n)
		s.must(n.Host.PowerOn())
		s.restart(n)
	}
	reboot(s.active())
	for range 2 { // The old guard is the paused one, and then the other.
		n := s.active()
		s.connect(20)
		s.reported(n, 20)
		s.pauseActive()
		s.intact("a pause with one new guard")
	}
	reboot(s.active())
	s.active()
	s.connect(20)
	s.pauseActive()
	s.intact("a pause with two new guards")
}

// With the default timers, a loop stalls once, or again and again for longer than the grace period.
func TestALoopThatReturnsWithinTheGraceKeepsItsConnections(t *testing.T) {
	alone(t)
	s := newPauseStage(t, pauseSetup{nodes: 2})
	for times, length := range map[int]time.Duration{1: 2500 * time.Millisecond, 7: 700 * time.Millisecond} {
		n := s.active()
		s.connect(20)
		for range times {
			thaw, err := n.Agent().FreezeLoop()
			s.must(err)
			for _, c := range s.conns {
				c.Send(1)
			}
			time.Sleep(length)
			s.must(thaw())
			time.Sleep(5 * time.Millisecond)
		}
		s.intact("stalls of " + length.String())
	}
}
