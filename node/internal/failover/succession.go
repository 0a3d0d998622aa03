package failover

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// stepWait is how long the leader leaves the VIP of a lost holder to its successors. They need
// milliseconds. A placement at the same time could move the VIP twice.
const stepWait = 500 * time.Millisecond

// providerWait is how long the leader waits for the lost holder of an address that a provider
// moves. The live migration of a virtual machine pauses it for up to a second.
const providerWait = 2 * time.Second

// failoverAfter returns that setting, or 0.
func failoverAfter(v *state.View) time.Duration {
	if v.Config == nil {
		return 0
	}
	return v.Config.FailoverAfter
}

// hasSuccessors reports whether the guards fail over without the log.
func hasSuccessors(v *state.View) bool {
	for _, p := range v.Placements {
		if len(p.Successors) > 0 {
			return true
		}
	}
	return false
}

// withSteps returns v with the steps that the guards have taken and the log lacks.
func (f *Controller) withSteps(v *state.View, guard vip.State) *state.View {
	if len(guard.Newest) == 0 {
		return v
	}
	steps := make([]state.Placement, 0, len(guard.Newest))
	for name, step := range guard.Newest {
		steps = append(steps, state.Placement{VIP: name, Node: step.Node, Epoch: state.Epoch(step.Epoch)})
	}
	return v.WithSteps(steps)
}

// setSuccessors commits the steps and the orders of successors in c.
func (f *Controller) setSuccessors(ctx context.Context, c state.SetSuccessors) {
	if len(c.VIPs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, f.commitTimeout())
	defer cancel()
	err := f.Propose(ctx, c)
	if err != nil && !errors.Is(err, state.ErrStaleEpoch) {
		f.Log.Warn("cannot record the failover order of VIPs", "err", err)
	}
	placed := f.Views.Get().Placements
	for _, s := range c.VIPs {
		if s.Epoch != s.Expect && placed[s.VIP].Epoch == s.Epoch {
			f.Log.Debug("vip placed", "vip", s.VIP, "node", s.Node, "why", "it has taken over as the successor", "epoch", s.Epoch.String())
		}
	}
}

// awaitedSteps has, for each placement with a lost holder, the time at which the leader stops
// waiting for a successor.
type awaitedSteps map[awaitedStep]time.Time

type awaitedStep struct {
	vip  string
	from state.Epoch
}

// withhold returns the decisions that are not left to successors, and the time at which the first of
// the others is due.
func (a *awaitedSteps) withhold(now time.Time, v *state.View, standings fitness.Standings, ds []state.Decision) (rest []state.Decision, wake time.Time) {
	before := *a
	*a = awaitedSteps{}
	for _, d := range ds {
		p := v.Placements[d.VIP]
		holder := standings.Of(p.Node)
		lost := holder.Lost(d.VIP) && !holder.Has(fitness.NotMember)
		wait := stepWait
		if lost && len(p.Successors) == 0 && v.Provided(d.VIP) {
			wait = providerWait
		} else if !lost || !slices.Contains(p.Successors, d.Node) {
			rest = append(rest, d)
			continue
		}
		key := awaitedStep{d.VIP, p.Epoch}
		until, known := before[key]
		if !known {
			until = now.Add(wait)
		}
		(*a)[key] = until
		if now.Before(until) {
			wake = earlier(wake, until)
		} else {
			rest = append(rest, d)
		}
	}
	return rest, wake
}

// addSuccessors gives the placements of a setup their successors.
func addSuccessors(placements []vip.Placement, v *state.View) {
	for i, p := range placements {
		placements[i].Successors = v.Successors(p.VIP)
	}
}

// firstSuccessor returns the node that takes over the first VIP of a lost node, or "".
func firstSuccessor(self, lost string, v *state.View, guard vip.State) string {
	for _, name := range v.Scope.VIPs {
		if v.Placements[name].Node != lost {
			continue
		}
		for _, next := range v.Successors(name) {
			p := guard.Peers[next]
			if next == self && guard.Fit && !guard.Silent || next != lost && p.Alive && p.Fit {
				return next
			}
		}
	}
	return ""
}
