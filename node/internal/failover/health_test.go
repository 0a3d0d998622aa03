package failover

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

type countingGuard struct {
	silentGuard
	setups int
}

func (g *countingGuard) Update(vip.Setup) error {
	g.setups++
	return nil
}

// controller returns that of lb1, which gets no gossip.
func (p *sickPair) controller(g Guard) *Controller {
	f := New(Options{
		Node: &config.Node{Name: "lb1"}, Log: slog.New(slog.DiscardHandler),
		Cluster: &cluster.Cluster{}, Guard: g, Checks: &host.Checks{},
		Views: &watch.Value[*state.View]{}, Running: &watch.Value[document.Running]{},
		Routers: &watch.Value[vipstate.Routers]{}, ServerReach: &watch.Value[fitness.ServerReach]{},
		HostFacts:   func() fact.Set { return nil },
		BlockedVIPs: func(*config.Config) []string { return nil },
		BeforeSetup: func(*state.View, vip.State) {},
		Undone:      func(v *state.View) (*state.View, <-chan struct{}) { return v, nil },
	})
	f.around.Set(&surroundings{})
	f.Views.Set(p.view)
	f.Running.Set(document.Running{Revision: p.own.Runs})
	f.ServerReach.Set(p.own.servers)
	g.State().Set(p.guard)
	return f
}

// No heartbeat of lb2 has ever arrived.
func TestOwnChecksAndHellosShowWhichHostIsSick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSickPair()
		p.guard.Peers["lb2"] = vip.PeerState{Age: -1, Health: encodeHealth("lb2", p.peer, p.view, p.guard)}
		f := p.controller(&silentGuard{})
		f.observe()
		time.Sleep(time.Minute)
		o := f.observe()
		if !isSick(o.sick, "lb1") {
			t.Errorf("the sick hosts are %+v", o.sick)
		}
		if !o.Standings.Of("lb2").Has(fitness.Silent, "v") {
			t.Error("a leader could place the VIP on a node without heartbeats")
		}
	})
}

func TestTheGuardGetsOneSetupForAHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, g := newSickPair(), &countingGuard{}
		p.view.Cluster.ID = "founded"
		f := p.controller(g)
		f.Cluster.Voters().Set(cluster.VoterSet{Names: []string{"lb1"}})
		go f.updateGuard(t.Context())
		synctest.Wait()
		for range 2 {
			f.handedOver.Set(map[string]string{"v": "sick"})
			synctest.Wait()
			if g.setups != 2 {
				t.Fatalf("got %d setups, want the first and one more", g.setups)
			}
		}
	})
}

func TestANodeOffersToTakeOverOnlyIfItsTiebreakAnswers(t *testing.T) {
	p := newSickPair()
	p.guard.Segments = slices.Grow(p.guard.Segments, 1)[:1]
	p.guard.Segments[0].Heard = 1
	for _, reaches := range []bool{true, false} {
		p.guard.WithoutMajority = &vip.Standing{Pings: true, Reaches: reaches}
		if got := takesAlone("lb1", p.view, p.guard); slices.Contains(got, "v") != reaches {
			t.Errorf("it answers: %v, and the node offers %q", reaches, got)
		}
	}
}

func TestTheHolderIsKnownWithoutTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		peer vip.PeerState
		step vip.Epoch
		want string
	}{
		"a standby":        {peer: vip.PeerState{Alive: true}, want: "lb1"},
		"an old heartbeat": {peer: vip.PeerState{Held: []string{"v"}}, want: "lb1"},
		"a heartbeat":      {peer: vip.PeerState{Alive: true, Held: []string{"v"}}, want: "lb2"},
		"a newer step":     {step: vip.Epoch{Index: 2}, want: "lb2"},
	} {
		p := newSickPair()
		p.guard.Held, p.guard.Peers["lb2"] = nil, c.peer
		p.guard.Newest = map[string]vip.Newest{"v": {Node: "lb2", Epoch: c.step}}
		if got := holders("lb1", p.view, p.guard)["v"]; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// All servers refuse connections, as in a deployment. lb2 is of this version, and lb3 varies.
func TestRefusalsCountOnlyWhileAllNodesReportThem(t *testing.T) {
	current := Summary{fromHello: true, servers: fitness.ServerReach{Partial: &fitness.PartialReach{Refused: []string{"v"}}}}
	for name, c := range map[string]struct {
		summary Summary
		peer    vip.PeerState
		want    bool
	}{
		"this version":     {summary: current, want: true},
		"0.10.0":           {summary: Summary{fromHello: true}},
		"without hellos":   {peer: vip.PeerState{Alive: true, Fit: true}},
		"without an agent": {peer: vip.PeerState{Alive: true}, want: true},
		"down":             {peer: vip.PeerState{Fit: true}, want: true},
	} {
		evidence := map[string]fitness.Evidence{"lb1": {Servers: current.servers}, "lb2": {Servers: current.servers}}
		guard := vip.State{Peers: map[string]vip.PeerState{"lb2": {}, "lb3": c.peer}}
		alignPartialReach(evidence, "lb1", newSickPair().view, guard, map[string]Summary{"lb2": current, "lb3": c.summary})
		for node, e := range evidence {
			if got := e.Servers.Partial != nil; got != c.want {
				t.Errorf("%s: those of %s count: %v", name, node, got)
			}
		}
	}
}

func TestRefusalsDoNotCountWithoutAPeerToCompare(t *testing.T) {
	evidence := map[string]fitness.Evidence{"lb1": {Servers: fitness.ServerReach{Partial: &fitness.PartialReach{}}}}
	p := newSickPair()
	alignPartialReach(evidence, "lb1", p.view, p.guard, nil)
	if evidence["lb1"].Servers.Partial != nil {
		t.Error("the node is judged by what no peer reports")
	}
}

// An unused backup server ignores all nodes. A node of 0.10.1 would look worse for reporting it.
func TestNodesAreComparedByUnitOnlyWhileAllReportIt(t *testing.T) {
	view, vips := newSickPair().view, []string{"v"}
	current := fitness.ServerReach{Partial: &fitness.PartialReach{RemoteFailing: vips, Accepting: vips, ByUnit: &fitness.UnitReach{}}}
	previous := fitness.ServerReach{Partial: &fitness.PartialReach{RemoteFailing: vips}}
	for name, third := range map[string]fitness.ServerReach{"this version": current, "0.10.1": previous} {
		evidence, summaries := map[string]fitness.Evidence{}, map[string]Summary{}
		for node, reach := range map[string]fitness.ServerReach{"lb1": current, "lb2": current, "lb3": third} {
			summaries[node], _ = decodeHealth(encodeHealth(node, Summary{servers: reach}, view, vip.State{}), view)
			evidence[node] = fitness.Evidence{Servers: summaries[node].servers}
		}
		alignPartialReach(evidence, "lb1", view, vip.State{Peers: map[string]vip.PeerState{"lb2": {}, "lb3": {}}}, summaries)
		for node, e := range evidence {
			if counts := e.Servers.Partial.RemoteFailing != nil; counts != (name == "0.10.1") {
				t.Errorf("beside %s: the backup of %s counts: %v", name, node, counts)
			}
		}
	}
}
