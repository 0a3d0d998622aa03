package failover

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// recordClaims commits, while this node leads, that a new VIP has been held. Until then another
// host's answer keeps the guards from the address. Afterwards it must not, also after a reboot.
// On every node it also records the withheld addresses, which saves an idle agent a wake-up.
func (f *Controller) recordClaims(ctx context.Context) {
	for {
		lead, leaderChanged := f.Cluster.Leadership().Watch()
		guard, guardChanged := f.Guard.State().Watch()
		view := f.Views.Get()
		f.recordWithheld(view, guard)
		if lead.Self && lead.Barrier && guard.Connected {
			var all sync.WaitGroup
			for _, c := range firstClaims(view, guard) {
				all.Go(func() {
					ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
					defer cancel()
					_ = f.Propose(ctx, c) // The guard's next report brings another attempt.
				})
			}
			all.Wait()
		}
		if !watch.Next(ctx, nil, leaderChanged, guardChanged) {
			return
		}
	}
}

// firstClaims returns the commands that clear Placement.First of the VIPs that are held.
func firstClaims(v *state.View, guard vip.State) (commands []state.Command) {
	for name, p := range v.Placements {
		_, heldHere := guard.Held[name]
		switch {
		case !p.First, !heldHere && !slices.Contains(guard.Peers[p.Node].Held, name):
		case p.Epoch.Generation <= v.Cluster.Generation:
			commands = append(commands, state.Adopt{VIP: name, Node: p.Node, Epoch: p.Epoch, Expect: p.Epoch})
		default: // Adopt keeps the epoch, but here it would raise the cluster's generation.
			commands = append(commands, state.Place{VIP: name, Node: p.Node, Expect: p.Epoch})
		}
	}
	return commands
}

// Claim makes the guard use the addresses of a VIP although another host answers for them. It
// returns when the guard holds them.
func (f *Controller) Claim(ctx context.Context, name string) error {
	f.claiming.Set(name)
	defer f.claiming.Set("") // A later dispute needs a confirmation of its own.
	_, err := f.Guard.State().Wait(ctx, func(s vip.State) bool {
		_, held := s.Held[name]
		return held && !slices.Contains(s.Disputed, name)
	})
	return err
}
