package node

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/internal/failover"
	"github.com/skeinlb/skein/node/upgrade"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// A node whose connections had used up the time to drain ended without waiting for its guard: its hooks never heard that the address was gone.
func TestHooksHearOfTheReleaseWhenTheTimeToDrainIsOver(t *testing.T) {
	file := filepath.Join(t.TempDir(), "heard")
	_, _, stop := holding(t, &config.Hook{
		Name: "note", On: []config.HookEvent{config.HookHeld, config.HookReleased},
		Program: config.Program{Command: []string{"/bin/sh", "-c", `echo $SKEIN_EVENT >>"$0"`, file}, Timeout: time.Minute},
	})
	heard := func() string { b, _ := os.ReadFile(file); return string(b) }
	for end := time.Now().Add(time.Minute); heard() == "" && time.Now().Before(end); {
		time.Sleep(5 * time.Millisecond) // between two looks: nothing tells when a program has written
	}
	stop() // with no time to drain
	if got, want := heard(), "held\nreleased\n"; got != want {
		t.Errorf("the hook heard %q, want %q", got, want)
	}
}

// The same for a node that ends because a part of it has failed.
func TestANodeThatFailsLetsGoWhileItsHooksStillListen(t *testing.T) {
	g := &holdingGuard{}
	g.state.Set(vip.State{Connected: true, Held: map[string]vip.Holding{"public": {}}})
	n := &Node{conf: &config.Node{Role: config.Balancer}, guard: g, log: slog.New(slog.DiscardHandler), upgrade: upgrade.New(upgrade.Options{})}
	n.failover = failover.New(failover.Options{Node: n.conf, Guard: g})
	synctest.Test(t, func(t *testing.T) {
		l := newLife(t.Context(), nil)
		defer l.close()
		l.failed <- os.ErrClosed
		if err := n.untilEnd(t.Context(), l, nil, time.Minute); !errors.Is(err, os.ErrClosed) {
			t.Errorf("it ends with %v", err)
		}
		if held := g.state.Get().Held; len(held) > 0 {
			t.Errorf("it ends while it holds %v", held)
		}
	})
}

// The guard has just taken a VIP, and its report of that arrives after the node has asked it to
// release everything. Hooks would hear of the first, and never of the release.
func TestAReportFromBeforeTheReleaseDoesNotConfirmIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &holdingGuard{}
		g.state.Set(vip.State{Connected: true, Fit: true})
		f := failover.New(failover.Options{Node: &config.Node{Role: config.Balancer}, Guard: g})
		time.AfterFunc(time.Millisecond, func() {
			g.state.Set(vip.State{Connected: true, Fit: true, Held: map[string]vip.Holding{"public": {}}})
		})
		f.Release()
		f.AwaitRelease()
		time.Sleep(2 * time.Millisecond)
		if held := g.state.Get().Held; len(held) > 0 {
			t.Errorf("after the release the guard reports that it holds %v", held)
		}
	})
}

// Two balancers are restarted one after the other, and the first is not fit yet when the second stops. That one gave up at once: it kept the
// address for its whole time to drain, and accepted nothing.
func TestANodeThatStopsWaitsForOneThatIsAboutToBeFit(t *testing.T) {
	n, g, stop := holding(t)
	defer stop()
	lb2 := state.Node{Name: "lb2", Role: state.Balancer, Fingerprint: "lb2", Advertise: netip.AddrPortFrom(n.conf.Advertise, uint16(freePort(t)))}
	if err := n.Propose(t.Context(), state.PutNode{Node: lb2, Level: state.Level}); err != nil {
		t.Fatal(err)
	}
	if n.failover.GiveAway(t.Context()) {
		t.Error("the address is given to a node that never comes")
	}
	fit := time.AfterFunc(50*time.Millisecond, func() {
		g.state.Set(vip.State{Connected: true, Fit: true, Peers: map[string]vip.PeerState{"lb2": {Alive: true, AgentAlive: true, Fit: true}}})
	})
	defer fit.Stop()
	if moved, at := n.failover.GiveAway(t.Context()), n.machine.Views().Get().Placements["public"].Node; !moved || at != "lb2" {
		t.Errorf("given away: %v, placed on %s; want it on lb2", moved, at)
	}
	if drain := n.machine.Views().Get().Placements["public"].Drain; drain != state.MaxDrain {
		t.Errorf("the move has a deadline of %v, which may outlive this agent", drain)
	}
}

// While a placement is the first one, any host that answers ARP keeps a new guard from the address.
func TestTheLeaderRecordsThatAVIPWasHeld(t *testing.T) {
	n, g, stop := holding(t)
	defer stop()
	before := n.machine.Views().Get().Placements["public"]
	g.state.Set(g.state.Get()) // A real guard reports twice a second.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	v, err := n.machine.Views().Wait(ctx, func(v *state.View) bool { return !v.Placements["public"].First })
	if err != nil {
		t.Fatal(err)
	}
	if after := v.Placements["public"]; after.Epoch != before.Epoch || after.Node != "lb1" {
		t.Errorf("the placement was %+v, and is %+v", before, after)
	}
}
