//go:build e2e && long

package lab

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// newHosts starts that many balancers behind a gateway, with traffic.
func newHosts(t *testing.T, f *fleet.Fleet, count int) *stage {
	s := newWorld(t)
	s.addHosts(f, count)
	s.stageOn(webOf, echoOf)
	s.powerOnAll()
	return s
}

// A switch answers for the dead holder, and would shut a port down for too many ARP frames.
func TestAFailoverSendsFewARPFrames(t *testing.T) {
	alone(t)
	s := newHosts(t, &fleet.Fleet{Binary: *binary}, 2)
	holder, device := s.holding(), s.host("switch")
	standby := s.others(holder)[0]
	s.background("the switch", func(ctx context.Context) error {
		return device.AnswerARP(ctx, vip, false, []*lab.Host{standby})
	})
	ctx, cancel := context.WithTimeout(s.ctx, 12*time.Second)
	defer cancel()
	since, died := time.Now(), make(chan error, 1)
	time.AfterFunc(5*time.Second, func() { died <- holder.Host.PowerOff() })
	most, err := standby.BusiestARPSecond(ctx)
	s.must(err)
	s.must(<-died)
	s.moves(holder, since)
	t.Logf("%d ARP frames in the busiest second", most)
	if most < 3 || most > 10 {
		t.Errorf("%d ARP frames in one second, want 3 to 10", most)
	}
}

// Each host in turn boots behind a port that forwards only 30 s later, as with spanning tree.
func TestAPortThatForwardsLateCostsNoConnection(t *testing.T) {
	s := newHosts(t, &fleet.Fleet{Binary: *binary}, 2)
	for range 2 {
		late, since := s.holding(), time.Now()
		s.must(late.Host.PowerOff())
		s.moves(late, since)
		s.settled(since)
		survivor, intact := s.holding(), s.connection(vip)
		s.must(s.world.Cut(late.Host))
		s.must(late.Host.PowerOn())
		s.must(late.Start())
		time.Sleep(30 * time.Second)
		s.must(s.world.Heal())
		s.powerOnAll()
		intact()
		if now := s.holding(); now != survivor {
			t.Fatalf("the address went from %s to %s", survivor.Name, now.Name)
		}
	}
}

// The heartbeats have a network of their own. The standby loses that of the clients, which moves
// nothing. Then the holder does.
func TestAHolderWithoutItsClientsIsReplaced(t *testing.T) {
	s := newFrontStage(t, 2)
	holder := s.owner()
	standby := s.others(holder)[0]
	s.must(s.front.Admit(standby, false))
	time.Sleep(3 * time.Second)
	if s.owner() != holder {
		t.Fatal("the address has moved to the node that is cut off")
	}
	s.must(s.front.Admit(standby, true))
	time.Sleep(3 * time.Second)
	since := time.Now()
	s.must(s.front.Admit(holder.Host, false))
	var placed time.Duration
	s.until("the leader's reason", func() bool {
		placed = time.Since(since)
		return slices.ContainsFunc(s.fleet.Nodes(), func(n *fleet.Node) bool {
			return strings.Contains(n.LogTail(50), holder.Name+" receives nothing on its network")
		})
	})
	s.until("the client is served again", s.served)
	t.Logf("replaced after %v", placed)
}

// Two hosts of the last release are upgraded under traffic. An upgrade keeps the guard, and a reboot
// replaces it. So the old guard takes over from a new one, and a new one from the old.
func TestTwoHostsFailOverWhileTheirGuardsDiffer(t *testing.T) {
	old := lastRelease(t)
	s := newWorld(t)
	s.addHosts(&fleet.Fleet{Binary: old, Agent: filepath.Join(s.dir, "skein")}, 2)
	s.place(copyOf(old))
	s.stageOn(webOf, echoOf)
	s.powerOnAll()
	intact, since := s.connection(vip), time.Now()
	s.place(copyOf(*binary))
	for _, n := range s.fleet.Nodes() {
		s.skein(n, "node", "upgrade", n.Name)
		s.powerOnAll()
	}
	s.nobodyNoticed("the upgrade", since)
	intact()

	first, second := s.holderAndStandby()
	for _, n := range []*fleet.Node{first, first, second} {
		if s.holding() != n {
			s.skein(n, "vip", "move", "public", n.Name)
		}
		other := s.others(n)
		intact := s.connection(vip)
		s.must(s.world.Firewall(n.Host, other, true)) // Only their bids keep them apart now.
		time.Sleep(3 * time.Second)
		s.must(s.world.Heal())
		s.powerOnAll()
		intact()

		died := time.Now()
		s.must(n.Host.PowerOff())
		s.moves(n, died)
		s.powerOnAll()
	}
	s.stays(since)
}
