package failover

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// observer has what the Controller remembers of the nodes.
type observer struct {
	mu sync.Mutex
	// mu guards the following. The inputs are read under it too, so the tracker sees them in order.
	summaries summaryCache
	tracker   fitness.Tracker
	lossy     map[string]bool
	handovers handovers
	sick      []document.SickHost
}

// observation is the input of every decision about nodes. It is never changed.
type observation struct {
	state.Placer
	guard    vip.State
	due      time.Time            // Time alone may change a decision then.
	lossy    map[string]int       // the percentage of lost heartbeats, by lossy node
	overdue  []fitness.Outranking // the moves away from this node that the leader has not made
	flapping map[string]time.Time // until when, by node

	own        Summary
	handedOver map[string]string // the reason by VIP, see handovers
	sick       []document.SickHost
	units      func() map[string]fitness.Unit // It computes Placer.Units once.
}

// observe returns how all nodes stand now.
func (f *Controller) observe() observation {
	f.observer.mu.Lock()
	defer f.observer.mu.Unlock()
	v, guard := f.Views.Get(), f.Guard.State().Get()
	summaries := f.observer.summaries.get(v, f.Cluster.Members().Get())
	own := summaries[f.Node.Name]
	f.Describe(&own, v)
	own.servers = f.ServerReach.Get()
	addHellos(summaries, v, guard)
	summaries[f.Node.Name] = own // Gossip has these a moment later.
	return f.observer.observe(time.Now(), f.Node.Name, v, guard, summaries)
}

// Describe writes what the Controller knows of this node into its summary.
func (f *Controller) Describe(own *Summary, v *state.View) {
	running := f.Running.Get()
	own.Runs, own.Failed = running.Revision, FailedRevision(running)
	own.Stopping = f.leaving.Get()
	own.SetFacts(f.HostFacts())
	own.Penalty = f.Checks.Penalty()
	own.Checks = reportChecks(f.Checks.FailuresByVIP(v.Scope.VIPs), own.Penalty, v.Scope.VIPs)
	own.Blocked = f.BlockedVIPs(v.Config)
	own.Reach = packReach(f.gossipedReach.Get(), v.Scope.VIPs)
	own.Rank = f.OwnRank()
}

// judgeNodes observes the nodes after every change, so that no condition goes unnoticed.
func (f *Controller) judgeNodes(ctx context.Context) {
	for {
		_, viewChanged := f.Views.Watch()
		_, guardChanged := f.Guard.State().Watch()
		_, membersChanged := f.Cluster.Members().Watch()
		_, runningChanged := f.Running.Watch()
		_, hostChanged := f.Checks.Watch()
		_, reportChanged := f.ownReport.Watch()
		_, reachChanged := f.ServerReach.Watch()
		o := f.observe()
		f.judged.Set(o)
		f.yield(o)
		f.broadcastHealth(o)
		if !watch.Next(ctx, watch.At(o.due), viewChanged, guardChanged, membersChanged, runningChanged, hostChanged, reportChanged, reachChanged) {
			return
		}
	}
}

// broadcastHealth updates the report in the hellos.
func (f *Controller) broadcastHealth(o observation) {
	report := ""
	if len(o.guard.Segments) > 0 && len(o.guard.Peers) > 0 {
		report = encodeHealth(f.Node.Name, o.own, o.View, o.guard)
	}
	if report != f.health.Get() {
		f.health.Set(report)
	}
}

// readSummaries returns the gossip by node.
func readSummaries(v *state.View, members []cluster.Member) map[string]Summary {
	all := make(map[string]Summary, len(members))
	for _, m := range members {
		s := ReadSummary(m.Meta)
		s.incomplete, s.departed = !s.expand(v.Scope.VIPs), !m.Alive
		all[m.Name] = s
	}
	return all
}

func (o *observer) observe(now time.Time, self string, v *state.View, guard vip.State, summaries map[string]Summary) observation {
	evidence := gatherEvidence(self, v, guard, summaries)
	alignPartialReach(evidence, self, v, guard, summaries)
	all := v.Assess(evidence)
	lossy := o.findLossy(self, v, guard, summaries)
	for name, s := range all {
		summary := summaries[name]
		summary.Rank.addTo(s, v, o.lossy[name])
		if name != self && summary.Runs < v.Revision.Number && guard.Peers[name].Applied < v.Index {
			// A node also misses a revision while it pauses.
			s.Add(fitness.Finding{Condition: fitness.Outdated, Patience: failoverAfter(v)})
		}
		s.In[fitness.Outdated].Progress = summary.Runs
	}
	due := o.tracker.Observe(now, all, holders(self, v, guard))
	dropIncomparable(all.Of(self), summaries)
	o.sick = findSick(all, summaries, o.sick)
	seen := observation{
		Placer: state.Placer{View: v, Standings: all, Leader: self}, guard: guard,
		lossy: lossy, flapping: o.tracker.Flapping(now), own: summaries[self], sick: o.sick,
	}
	seen.units = sync.OnceValue(seen.Units)
	served, rivals := servedUnits(self, seen.Placer, guard), all
	if served != nil {
		rivals = contenders(self, seen.Placer, guard, summaries)
	}
	var overdueAt, handoverAt time.Time
	seen.overdue, overdueAt = o.tracker.Overdue(now, rivals, self, served)
	seen.handedOver, handoverAt = o.handovers.update(now, self, seen, rivals)
	seen.due = earlier(due, earlier(overdueAt, handoverAt))
	return seen
}

// holders returns the node of each VIP. The log may lack the moves that were made without a leader.
func holders(self string, v *state.View, guard vip.State) map[string]string {
	all := make(map[string]string, len(v.Placements))
	for name, p := range v.Placements {
		all[name] = p.Node
		if step, taken := guard.Newest[name]; taken && state.Epoch(step.Epoch).Compare(p.Epoch) > 0 {
			all[name] = step.Node
		}
		if guard.Held[name].Alone {
			all[name] = self
		} else if guard.WithoutMajority != nil && guard.WithoutMajority.Apart {
			all[name] = cmp.Or(activePeer(guard, name), all[name])
		}
	}
	return all
}

// gatherEvidence combines heartbeats and gossip for every node that is known to be up or down.
func gatherEvidence(self string, v *state.View, guard vip.State, summaries map[string]Summary) map[string]fitness.Evidence {
	all := make(map[string]fitness.Evidence, len(v.Nodes))
	for _, n := range v.Nodes {
		s := summaries[n.Name]
		var facts fact.Set
		switch p, known := guard.Peers[n.Name]; {
		case n.Name == self:
			facts = s.facts(v.Scope.VIPs).Without(fact.DiskHangs) // Only a peer can see it lag.
			facts.Note(fact.NodeDegraded, !guard.Fit)
			facts.NoteFor(fact.CannotHoldAddress, 1, unableHere(v, guard))
		case known && (p.Age >= 0 || p.ConfirmedDead):
			facts = peerFacts(v, p, s)
		case s.fromHello:
			facts = s.facts(v.Scope.VIPs)
			facts.Note(fact.HeartbeatsBlocked, true)
		default:
			continue
		}
		all[n.Name] = fitness.Evidence{
			Facts: facts, Runs: s.Runs, Failed: s.Failed, Reach: unpackReach(s.Reach, v),
			Down: s.Down, Unserved: s.Unserved, UnservedKnown: s.UnservedKnown, Servers: s.servers,
		}
	}
	return all
}

// peerFacts returns the facts that a peer gossips, corrected and completed by its heartbeats. A peer
// is down only if a majority has lost it, or its own guard has reported that.
func peerFacts(v *state.View, p vip.PeerState, s Summary) fact.Set {
	gossiped := s.facts(v.Scope.VIPs)
	gone, lags := vipstate.Gone(p), p.Applied < v.Index
	restarted := s.departed && !gone && p.Fit // The summary is that of its previous agent.

	facts := gossiped.Without(fact.Stopping, fact.DiskHangs)
	facts.Note(fact.Stopping, gossiped.Has(fact.Stopping) && !restarted)
	// A disk matters if it would keep the peer from applying a placement.
	facts.Note(fact.DiskHangs, gossiped.Has(fact.DiskFailed) || gossiped.Has(fact.DiskHangs) && lags)
	facts.Note(fact.NodeDown, gone)
	facts.Note(fact.HeartbeatsBlocked, !p.Alive)
	facts.Note(fact.NodeDegraded, !p.Fit)
	facts.NoteFor(fact.CannotHoldAddress, 1, p.Unable)
	facts.Note(fact.Unheard, s.Runs == 0 || s.incomplete) // Without a revision it checks no servers.
	return facts
}

// unableHere returns the VIPs that this node cannot hold. A new one for BGP is among them until the
// guard has reported on it, because the node may have no router yet.
func unableHere(v *state.View, guard vip.State) []string {
	unable := slices.Collect(maps.Keys(guard.Unable))
	if v.Config != nil {
		for _, c := range v.Config.VIPs {
			if _, known := guard.Interfaces[c.Name]; c.BGP && !known && guard.Unable[c.Name] == "" {
				unable = append(unable, c.Name)
			}
		}
	}
	slices.Sort(unable)
	return unable
}

// findLossy updates the lossy nodes, and returns their percentages of lost heartbeats.
func (o *observer) findLossy(self string, v *state.View, guard vip.State, summaries map[string]Summary) map[string]int {
	live := map[string]lossReport{}
	for _, n := range v.Nodes {
		if p := guard.Peers[n.Name]; n.Name != self && p.ConfirmedDead && p.Age > lossSample {
			continue // A lossy node often counts as dead for a moment.
		}
		live[n.Name] = nil
		if report := summaries[n.Name].Rank; report != nil {
			live[n.Name] = report.Loss
		}
	}
	loss := lossByNode(v.Nodes, live)
	o.lossy = lossyNodes(loss, o.lossy)
	maps.DeleteFunc(loss, func(name string, _ int) bool { return !o.lossy[name] })
	return loss
}

// earlier returns the earlier of two times, of which zero means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
