package failover

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// PairFile is where a guard before 0.5.0 stores the generation at which it has taken addresses.
const PairFile = "pair.json"

// successorsLevel is the level of the log that has successors.
const successorsLevel = 6

// pairOf returns the guard's settings for a pair, or nil if the cluster is none.
func pairOf(self *config.Node, v *state.View) *vip.Pair {
	if v.Config == nil || v.Config.Pair == nil || !v.Pair() {
		return nil
	}
	p := v.Config.Pair
	return &vip.Pair{Available: p.Mode == config.PairAvailable, Tiebreak: p.Tiebreak, File: filepath.Join(self.DataDir, PairFile)}
}

// recordAdoptions commits what a guard of a pair has taken without the log, while the cluster is at
// a level without successors. From that level on, it is recorded as their steps are.
func (f *Controller) recordAdoptions(ctx context.Context) {
	for {
		lead, leaderChanged := f.Cluster.Leadership().Watch()
		view, viewChanged := f.Views.Watch()
		guard, guardChanged := f.Guard.State().Watch()
		if lead.Self && lead.Barrier && guard.Connected && view.Level() < successorsLevel && pairOf(f.Node, view) != nil {
			for _, c := range adoptions(view, guard) {
				f.adopt(ctx, c)
			}
		}
		if !watch.Next(ctx, nil, leaderChanged, viewChanged, guardChanged) {
			return
		}
	}
}

// adoptions returns the placements that the guards have and the log lacks.
func adoptions(v *state.View, guard vip.State) []state.Adopt {
	var out []state.Adopt
	for _, p := range v.SortedPlacements() {
		taken, known := guard.Newest[p.VIP]
		e := state.Epoch(taken.Epoch)
		if n, member := v.Node(taken.Node); !known || !member || n.Role != state.Balancer {
			continue
		}
		if by := e.Compare(p.Epoch); by > 0 || by == 0 && taken.Node != p.Node {
			out = append(out, state.Adopt{VIP: p.VIP, Node: taken.Node, Epoch: e, Expect: p.Epoch})
		}
	}
	return out
}

func (f *Controller) adopt(ctx context.Context, c state.Adopt) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	switch err := f.Propose(ctx, c); {
	case err == nil:
		f.Log.Debug("vip taken", "vip", c.VIP, "node", c.Node, "epoch", c.Epoch.String())
	case errors.Is(err, state.ErrStaleEpoch), errors.Is(err, cluster.ErrNoLeader): // The next view decides.
	default:
		f.Log.Warn("cannot record the VIP takeover in the cluster state", "vip", c.VIP, "node", c.Node, "err", err)
	}
}
