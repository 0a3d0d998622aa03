package failover

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// placeAddresses commits new placements while this node leads and has applied all that was
// committed before its term.
func (f *Controller) placeAddresses(ctx context.Context) {
	newest, awaited := newRevision{}, awaitedSteps{}
	var reorders reorderPace
	var step lastStep
	sent := sentMoves{}
	for {
		lead, leaderChanged := f.Cluster.Leadership().Watch()
		o, judged := f.judged.Watch()
		if lead.Self { // The timer of a failback may have woken the loop.
			o = f.observe()
		}
		now := time.Now()
		var wake time.Time
		var returns []failback
		if o.guard.Connected && !o.guard.Silent {
			o.Coming, wake = newest.coming(now, o.Placer)
			if lead.Self && lead.Barrier {
				later, again := f.lead(ctx, now, o, &awaited, &reorders, &step, sent)
				wake = earlier(wake, again)
				for _, r := range later {
					returns = append(returns, failback{r.VIP, r.Node, now.Add(r.In)})
					wake = earlier(wake, now.Add(r.In))
				}
			}
		}
		f.returns.Set(returns)
		if !watch.Next(ctx, watch.At(wake), leaderChanged, judged) {
			return
		}
	}
}

// lead commits the first of these that is due: steps that the log lacks, new placements, a new order
// of successors. It returns the failbacks to come, and when a withheld placement is due.
func (f *Controller) lead(ctx context.Context, now time.Time, o observation, awaited *awaitedSteps, reorders *reorderPace, step *lastStep, sent sentMoves) (later []state.Return, wake time.Time) {
	logged := o.View
	o.View = f.withSteps(logged, o.guard)
	if o.View != logged {
		f.setSuccessors(ctx, o.Successions(logged))
		step.recorded = time.Now()
		return nil, wake
	}
	decisions, later := o.Placements()
	decisions, wake = awaited.withhold(now, logged, o.Standings, decisions)
	decisions, settled := step.withhold(now, decisions)
	wake = earlier(wake, settled)
	decisions = sent.withhold(decisions, o)
	f.placeAll(ctx, logged.Batches(decisions))
	sent.record(decisions, f.Views.Get())
	if len(decisions) > 0 || !wake.IsZero() {
		return later, wake
	}
	if orders := o.Successions(logged); len(orders.VIPs) > 0 {
		if wake = reorders.take(now); wake.IsZero() {
			f.setSuccessors(ctx, orders)
		}
	}
	return later, wake
}

// lastStep delays switchovers after a guard's step, but no failover. A guard that has held a VIP
// alone reverses each move by another step until it has its grants, and each move voids those.
type lastStep struct{ recorded time.Time }

// grantsAfterStep is ample for a round trip between two balancers.
const grantsAfterStep = 100 * time.Millisecond

// withhold returns the decisions that are due, and the time of the others, if there are any.
func (s lastStep) withhold(now time.Time, all []state.Decision) (due []state.Decision, wake time.Time) {
	settled := s.recorded.Add(grantsAfterStep)
	for _, d := range all {
		if d.Drain > 0 && now.Before(settled) {
			wake = settled
		} else {
			due = append(due, d)
		}
	}
	return due, wake
}

// sentMoves has the last placement that this leader has made for each VIP. If the log does not
// reach its target, the guards return the VIP, and each repetition would interrupt the clients.
type sentMoves map[string]state.Placement

// withhold drops the moves from a working holder to a peer that has not applied the previous one.
func (s sentMoves) withhold(all []state.Decision, o observation) []state.Decision {
	maps.DeleteFunc(s, func(_ string, p state.Placement) bool {
		peer, known := o.guard.Peers[p.Node]
		return !known || peer.Applied >= p.Epoch.Index
	})
	return slices.DeleteFunc(all, func(d state.Decision) bool {
		return s[d.VIP].Node == d.Node && !o.Standings.Of(o.View.Placements[d.VIP].Node).Lost(d.VIP)
	})
}

// record notes the decisions that v has.
func (s sentMoves) record(made []state.Decision, v *state.View) {
	for _, d := range made {
		if p := v.Placements[d.VIP]; p.Node == d.Node {
			s[d.VIP] = p
		}
	}
}

// reorderPace limits new orders of successors to four a second. A commit can change the order
// again: it makes a peer with a doubtful disk lag for a moment. That must not flood the log.
type reorderPace struct {
	recent [4]time.Time // oldest first
}

// take counts a new order, or returns the time from which on it is permitted.
func (p *reorderPace) take(now time.Time) (wait time.Time) {
	if free := p.recent[0].Add(time.Second); now.Before(free) {
		return free
	}
	copy(p.recent[:], p.recent[1:])
	p.recent[len(p.recent)-1] = now
	return time.Time{}
}

// failback is a VIP that will return to a node, unless something changes before.
type failback struct {
	vip, node string
	at        time.Time
}

// placeAll proposes the decisions together, so that they share writes to the disks, and waits for
// the results.
func (f *Controller) placeAll(ctx context.Context, batches []state.Batch) {
	var all sync.WaitGroup
	for _, b := range batches {
		all.Go(func() { f.place(ctx, b) })
	}
	all.Wait()
}

// commitTimeout is how long the leader waits for a placement. That takes a write here and one on
// another node, each of which may have to wait for the write before it.
func (f *Controller) commitTimeout() time.Duration {
	return 2*time.Second + 4*f.Cluster.Pace().Get().Write
}

func (f *Controller) place(ctx context.Context, b state.Batch) {
	ctx, cancel := context.WithTimeout(ctx, f.commitTimeout())
	defer cancel()
	err := f.Propose(ctx, b.Command)
	placed := f.Views.Get().Placements
	for _, d := range b.Decisions {
		switch {
		case errors.Is(err, state.ErrStaleEpoch): // Another decision came first.
		case err != nil:
			f.Log.Warn("cannot assign VIP", "vip", d.VIP, "node", d.Node, "because", d.Why, "err", err)
		case len(b.Decisions) == 1 || placed[d.VIP].Node == d.Node:
			f.Log.Info("vip assigned", "vip", d.VIP, "node", d.Node, "why", d.Why)
		}
	}
}

// newRevisionFor is how long peers get to apply a new revision before its VIPs are placed. They
// need some 10 ms longer than the leader, which would otherwise get all of them.
const newRevisionFor = 500 * time.Millisecond

// firstRevisionFor replaces it for a node that loads its first configuration. That can take a busy
// host a second, and a VIP without failback would then never get to its preferred node.
const firstRevisionFor = 3 * time.Second

// newRevision is the newest revision that this node has seen, and since when.
type newRevision struct {
	revision uint64
	since    time.Time
}

// coming returns the live nodes that may still become fit, or reach a router, with a new revision;
// a guard reports that shortly after its node runs the revision. It also returns when the wait
// ends, or zero if there is none.
func (r *newRevision) coming(now time.Time, p state.Placer) (nodes []string, again time.Time) {
	if newest := p.View.Revision.Number; newest != r.revision {
		r.revision, r.since = newest, now
	}
	if r.revision == 0 || now.Sub(r.since) >= firstRevisionFor {
		return nil, again
	}
	for name, s := range p.Standings {
		connecting := p.View.Config != nil && slices.ContainsFunc(p.View.Config.VIPs, func(v *config.VIP) bool {
			return v.BGP && s.Has(fitness.Unable, v.Name)
		})
		until := r.since.Add(newRevisionFor)
		if r.revision == 1 && s.Has(fitness.Unfit) {
			until = r.since.Add(firstRevisionFor)
		}
		if (s.Has(fitness.Unfit) || connecting) && !s.Has(fitness.Refused) && now.Before(until) {
			nodes, again = append(nodes, name), earlier(again, until)
		}
	}
	return nodes, again
}
