package failover

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// silentGuard takes every setup and reports nothing.
type silentGuard struct{ state watch.Value[vip.State] }

func (g *silentGuard) State() *watch.Value[vip.State] { return &g.state }
func (g *silentGuard) Update(vip.Setup) error         { return nil }
func (g *silentGuard) SetFit(bool, string)            {}

// The voters are published a moment after the log has started, and there is no setup without them.
func TestTheGuardIsNotBriefedBeforeTheVotersAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := New(Options{
			Node: &config.Node{Name: "lb1"}, Log: slog.New(slog.DiscardHandler), Cluster: &cluster.Cluster{}, Guard: &silentGuard{},
			Views: &watch.Value[*state.View]{}, Running: &watch.Value[document.Running]{}, Routers: &watch.Value[vipstate.Routers]{},
			BeforeSetup: func(*state.View, vip.State) {},
			Undone:      func(v *state.View) (*state.View, <-chan struct{}) { return v, nil },
		})
		view := &state.View{Index: 7}
		view.Cluster.ID = "founded"
		f.Views.Set(view)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		f.around.Set(&surroundings{})
		go f.updateGuard(ctx)
		briefed := make(chan error, 1)
		go func() { briefed <- f.AwaitBriefed(ctx) }()
		if synctest.Wait(); len(briefed) > 0 {
			t.Fatal("it counts as briefed without a setup")
		}
		f.Cluster.Voters().Set(cluster.VoterSet{Names: []string{"lb1"}})
		if err := <-briefed; err != nil {
			t.Error(err)
		}
	})
}
