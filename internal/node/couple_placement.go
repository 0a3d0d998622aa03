package node

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/node/dataplane"
	"github.com/skeinlb/skein/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// couplePlacement: the leader, who is alive and fit, what is placed -> new placements. Only a leader that has applied all that was
// committed before its term decides; each proposal is void if the placement it was decided on no longer stands. Every node keeps count
// of who is lost how often, to be ready for the day it leads.
func (n *Node) couplePlacement(ctx context.Context) {
	past, newest := standings{}, fresh{}
	for {
		lead, led := n.cluster.Leadership().Watch()
		view, viewed := n.machine.Views().Watch()
		seen, saw := n.guard.State().Watch()
		members, met := n.cluster.Members().Watch()
		_, ran := n.plane.Running().Watch()
		_, judged := n.checks.Watch()
		now := time.Now()
		var wake time.Time
		var returns []returning
		if seen.Connected && !seen.Silent {
			health := n.health(view, seen, members)
			wake = past.note(now, health, purposes(view, members))
			if f := past.flapping(now); !maps.Equal(f, n.flapping.Get()) {
				n.flapping.Set(f)
			}
			if at := newest.expect(now, view, health); !at.IsZero() && (wake.IsZero() || at.Before(wake)) {
				wake = at
			}
			if lead.Self && lead.Barrier {
				decisions, later := state.Placements(view, health, n.conf.Name)
				n.placeAll(ctx, view.Batches(decisions))
				for _, r := range later {
					at := now.Add(r.In)
					if returns = append(returns, returning{r.VIP, r.Node, at}); wake.IsZero() || at.Before(wake) {
						wake = at
					}
				}
			}
		}
		n.returns.Set(returns)
		var due <-chan time.Time
		if !wake.IsZero() {
			due = time.After(time.Until(wake))
		}
		select {
		case <-led:
		case <-viewed:
		case <-saw:
		case <-met:
		case <-ran:
		case <-judged:
		case <-due:
		case <-ctx.Done():
			return
		}
	}
}

// returning is a VIP that goes back to a node at a time, unless something changes before.
type returning struct {
	vip, node string
	at        time.Time
}

// placeAll proposes decisions and waits for what becomes of them. They go into the log together: one after the other, each address of a
// node that died would wait for the disks as often as there are others before it.
func (n *Node) placeAll(ctx context.Context, batches []state.Batch) {
	var all sync.WaitGroup
	for _, b := range batches {
		all.Go(func() { n.place(ctx, b) })
	}
	all.Wait()
}

func (n *Node) place(ctx context.Context, b state.Batch) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	err := n.Propose(ctx, b.Command)
	placed := n.machine.Views().Get().Placements
	for _, d := range b.Decisions {
		switch {
		case errors.Is(err, state.ErrStaleEpoch): // somebody else decided meanwhile; the next view says what
		case err != nil:
			n.log.Warn("vip could not be placed", "vip", d.VIP, "node", d.Node, "because", d.Why, "err", err)
		case len(b.Decisions) == 1 || placed[d.VIP].Node == d.Node:
			n.log.Info("vip placed", "vip", d.VIP, "node", d.Node, "why", d.Why)
		}
	}
}

// health is what the guards together say about every node that they have heard of. A peer counts as gone only when a majority has
// lost it, or when it said so itself.
func (n *Node) health(v *state.View, s vip.State, members []cluster.Member) map[string]state.NodeHealth {
	h := make(map[string]state.NodeHealth, len(v.Nodes))
	for _, m := range v.Nodes {
		if m.Name == n.conf.Name {
			running := n.plane.Running().Get()
			h[m.Name] = state.NodeHealth{
				Alive: true, Fit: s.Fit, Unable: slices.Sorted(maps.Keys(s.Unable)), Runs: running.Revision, Failed: failed(running),
				Stopping: n.leaving.Get(), Blocked: dataplane.BlockedVIPs(v.Config, n.plane.Blocked().Get()), Reach: reachOf(n.reach.Get()),
				HostUnfit: len(n.checks.Unfit()) > 0, Penalty: n.checks.Penalty(),
			}
			continue
		}
		if p, known := s.Peers[m.Name]; known && (p.Age >= 0 || p.ConfirmedDead) {
			h[m.Name] = state.NodeHealth{Alive: !vipstate.Gone(p), Fit: p.Fit, Unable: p.Unable, Unheard: true}
		}
	}
	for _, m := range members {
		if known, ok := h[m.Name]; ok {
			said := readSummary(m.Meta)
			if known.Short, known.Down = said.Short, said.Down; m.Name != n.conf.Name {
				known.Runs, known.Failed, known.Blocked, known.Stopping = said.Runs, said.Failed, said.Blocked, said.Stopping && m.Alive
				known.Reach, known.HostUnfit, known.Penalty = unpackReach(said.Reach, v), said.HostUnfit, said.Penalty
				known.Unheard = said.Runs == 0 // before it runs a configuration it has no servers to judge
			}
			h[m.Name] = known
		}
	}
	return h
}
