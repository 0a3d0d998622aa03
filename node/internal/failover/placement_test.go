package failover

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

func TestANodeThatRunsTheConfigurationIsAwaitedUntilItsGuardIsFit(t *testing.T) {
	var f newRevision
	view, start := &state.View{Revision: state.ConfigRevision{Number: 1}}, time.Unix(100, 0)
	for _, after := range []time.Duration{0, newRevisionFor, firstRevisionFor} {
		view.Nodes = []state.Node{{Name: "lb1", Role: state.Balancer}}
		standings := view.Assess(map[string]fitness.Evidence{"lb1": {Facts: fact.Set{{Kind: fact.NodeDegraded}}, Runs: 1}})
		coming, _ := f.coming(start.Add(after), state.Placer{View: view, Standings: standings})
		if got, want := len(coming) > 0, after < firstRevisionFor; got != want {
			t.Errorf("after %v: awaited is %v, want %v", after, got, want)
		}
	}
}

// The guards hear a node before gossip does: after its start, its upgrade or a partition. It then seemed to have no fault at all, and was given
// addresses that it was no better for, or worse.
func TestANodeIsNotFreeOfFaultsBecauseItsGossipIsLate(t *testing.T) {
	const well, unfit, short = `{"runs":1}`, `{"runs":1,"host_unfit":true}`, `{"runs":1,"short":["public"]}`
	for _, c := range []struct {
		name     string
		holder   string // what lb3 says; "dead": it is
		lb1, lb2 string
		after    time.Duration
		want     string
	}{
		{"every host is unfit, and lb1 is upgraded", unfit, "", unfit, 3 * time.Second, "lb3"},
		{"servers are short for all, and lb1 has no configuration yet", short, `{"level":3}`, short, 3 * time.Second, "lb3"},
		{"lb1 is heard to be well", unfit, well, unfit, 3 * time.Second, "lb1"},
		{"gossip does not work", unfit, "", unfit, time.Minute, "lb1"},
		{"the holder dies as lb1 returns", "dead", "", well, 0, "lb2"},
		{"the holder dies, and nobody is heard", "dead", "", "", 0, "lb1"},
	} {
		view := &state.View{
			Scope:      state.Scope{VIPs: []string{"public"}},
			Placements: map[string]state.Placement{"public": {VIP: "public", Node: "lb3", Epoch: state.Epoch{Index: 1}}},
		}
		seen := vip.State{Peers: map[string]vip.PeerState{}}
		var members []cluster.Member
		for i, says := range []string{c.lb1, c.lb2, c.holder} {
			name := fmt.Sprint("lb", i+1)
			view.Nodes = append(view.Nodes, state.Node{Name: name, Role: state.Balancer})
			seen.Peers[name] = vip.PeerState{Alive: true, AgentAlive: says != "dead", Fit: true}
			members = append(members, cluster.Member{Name: name, Alive: says != "", Meta: []byte(says)})
		}
		o, summaries, begin := &observer{}, readSummaries(view, members), time.Now()
		o.observe(begin, "witness", view, seen, summaries)
		got := "lb3"
		if ds, _ := o.observe(begin.Add(c.after), "witness", view, seen, summaries).Placements(); len(ds) > 0 {
			got = ds[0].Node
		}
		if got != c.want {
			t.Errorf("%s: the address is at %s, want %s", c.name, got, c.want)
		}
	}
}

func TestOrdersOfSuccessorsCannotFloodTheLog(t *testing.T) {
	var pace reorderPace
	taken := 0
	for ms := range int64(10_000) {
		if pace.take(time.UnixMilli(ms)).IsZero() {
			taken++
		}
	}
	if taken != 40 {
		t.Errorf("%d orders in 10 s, want 40", taken)
	}
}

func TestASwitchoverWaitsAfterAStepAndAFailoverDoesNot(t *testing.T) {
	step := lastStep{time.Unix(100, 0)}
	all := []state.Decision{{VIP: "switchover", Drain: time.Minute}, {VIP: "failover"}}
	due, wake := step.withhold(step.recorded, all)
	if !slices.Equal(due, all[1:]) {
		t.Errorf("at once: got %v", due)
	}
	if due, wake = step.withhold(wake, all); len(due) != 2 || !wake.IsZero() {
		t.Errorf("later: got %v, and a wait until %v", due, wake)
	}
}
