package failover

import (
	"context"
	"slices"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const (
	giveAwayMost = 5 * time.Second       // for peers to take the addresses; they cannot without a quorum
	giveAwayStep = 20 * time.Millisecond // between attempts
	takerMost    = time.Second           // for a peer that has just restarted and is about to be fit
	releaseMost  = time.Second           // for the guard to confirm the release, even after the drain
)

// GiveAway moves every address of this node to peers that can take it, and waits until they have.
// It reports whether none is left. A node with a failed disk gives nothing away: it has already
// released what can move.
//
// The stop limits the drain, and the move does not: a slow log may commit it after the restart, when
// its deadline would end the connections of the next agent.
func (f *Controller) GiveAway(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, giveAwayMost)
	defer cancel()
	tick := time.NewTicker(giveAwayStep)
	defer tick.Stop()
	patience := time.Now().Add(takerMost)
	for {
		view, guard := f.Views.Get(), f.Guard.State().Get()
		if len(guard.Held) == 0 && (!f.isPlacedHere(view) || f.Cluster.Disk().Get() != nil) || !guard.Connected {
			return true
		}
		if f.isPlacedHere(view) {
			ds := f.observe().Away(f.Node.Name, state.MaxDrain)
			if len(ds) == 0 && (!f.HasTakers() || !time.Now().Before(patience)) {
				return false
			}
			for i := range ds {
				ds[i].Why = f.Node.Name + " stops"
			}
			f.placeAll(ctx, f.Views.Get().Batches(ds))
		} else if holdsAlone(guard) && !time.Now().Before(patience) {
			return false // The addresses are placed on a silent node, so no release is under way.
		}
		if !watch.Next(ctx, tick.C) {
			return len(f.Guard.State().Get().Held) == 0
		}
	}
}

// holdsAlone reports whether the guard holds all of its addresses without a majority.
func holdsAlone(guard vip.State) bool {
	for _, held := range guard.Held {
		if !held.Alone {
			return false
		}
	}
	return len(guard.Held) > 0
}

// HasTakers reports whether another node could take addresses if it were fit.
func (f *Controller) HasTakers() bool {
	view := f.Views.Get()
	return slices.ContainsFunc(view.Nodes, func(m state.Node) bool {
		_, drained := view.Drained[m.Name]
		return m.Name != f.Node.Name && m.Role == state.Balancer && !drained
	})
}

// PeerStops reports whether another running node has been asked to stop.
func (f *Controller) PeerStops() bool {
	return slices.ContainsFunc(f.Cluster.Members().Get(), func(m cluster.Member) bool {
		return m.Name != f.Node.Name && m.Alive && ReadSummary(m.Meta).Stopping
	})
}

// AwaitRelease waits until the guard reports that it holds nothing. Only then do hooks run.
// A report in which the node is still fit is older than Release, and the next may have a VIP.
func (f *Controller) AwaitRelease() {
	ctx, cancel := context.WithTimeout(context.Background(), releaseMost)
	defer cancel()
	_, _ = f.Guard.State().Wait(ctx, func(s vip.State) bool {
		return !s.Fit && len(s.Held) == 0 || !s.Connected
	})
}

// OnlyInVRRPGroups reports whether all that this node holds is in VRRP groups. Their backups take
// over as soon as it releases the addresses, so it should not keep them while it drains.
func (f *Controller) OnlyInVRRPGroups() bool {
	view := f.Views.Get()
	held := false
	for name := range f.Guard.State().Get().Held {
		if view.Config == nil {
			return false
		}
		if v := view.Config.VIP(name); v == nil || v.VRRP == nil {
			return false
		}
		held = true
	}
	return held
}

// HasAddresses reports whether a VIP is held by this node or placed on it.
func (f *Controller) HasAddresses() bool {
	return len(f.Guard.State().Get().Held) > 0 || f.isPlacedHere(f.Views.Get())
}
