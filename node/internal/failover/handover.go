package failover

import (
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// This file applies the ranking without a leader. A holder that has been outranked for the time
// Yields of a condition makes its guard unable to hold the VIP, and a successor takes it.

const (
	// handoverWait outlasts the guards' deadline for a VIP without a holder, which is at most 2 s.
	handoverWait = 3 * time.Second
	// handoverRetry is the pause after a handover that no node has taken up.
	handoverRetry = time.Minute
)

// contenders returns the standings by which the node self decides on giving way. They differ from
// the leader's in who can take a VIP, because no placement will be made.
func contenders(self string, p state.Placer, guard vip.State, summaries map[string]Summary) fitness.Standings {
	all := fitness.Standings{self: p.Standings.Of(self)}
	for name, s := range p.Standings {
		if name == self {
			continue
		}
		peer, summary := guard.Peers[name], summaries[name]
		if !peer.Alive && summary.fromHello { // Its hellos are newer than its last heartbeat.
			s = s.Without(fitness.Down, fitness.Silent, fitness.Unfit, fitness.Unable)
		}
		steps := peer.Alive && !peer.SuspectsUs
		// A peer that gets no heartbeats from here takes a VIP by bids, or at the guards' deadline.
		current := summary.Runs >= summaries[self].Runs
		all[name] = s.Without(fitness.Unable)
		for _, v := range p.View.Scope.VIPs {
			hasPath := steps || current && slices.Contains(summary.takesAlone, v)
			takes := hasPath && slices.Contains(p.View.Successors(v), name) && !s.Has(fitness.Unable, v)
			if !takes && !holds(peer, v) {
				all[name].Add(fitness.Finding{Condition: fitness.Unable, VIPs: []string{v}})
			}
		}
	}
	return all
}

func holds(p vip.PeerState, name string) bool {
	return p.Alive && slices.Contains(p.Held, name) || slices.Contains(p.HeldAlone, name)
}

// activePeer returns the peer that is known to hold a VIP, or "".
func activePeer(guard vip.State, name string) string {
	for node, p := range guard.Peers {
		if holds(p, name) {
			return node
		}
	}
	return ""
}

// handovers has the VIPs that this node leaves to healthier ones. Its zero value has none.
//
// A handover lasts as long as its reason. So no failback and no outdated placement can bring the VIP
// back, while the loss of the better node ends it at once.
type handovers struct {
	active map[fitness.Outranking]time.Time // since when no peer holds the VIP, or zero
	retry  map[fitness.Outranking]time.Time // the end of the pause after a failed one
}

// update begins and ends handovers. It returns the reason for each VIP that this node must not
// hold, and when time alone may change that.
func (h *handovers) update(now time.Time, self string, o observation, all fitness.Standings) (reasons map[string]string, due time.Time) {
	if h.active == nil {
		h.active, h.retry = map[fitness.Outranking]time.Time{}, map[fitness.Outranking]time.Time{}
	}
	maps.DeleteFunc(h.retry, func(move fitness.Outranking, at time.Time) bool {
		// The pause belongs to one fault, and must not delay the handover for the next.
		return !now.Before(at) || !all.Of(self).Has(move.Condition, move.VIP)
	})
	for _, move := range o.overdue {
		_, begun := h.active[move]
		switch retry, waits := h.retry[move]; {
		case begun, move.Condition == fitness.NoRouter: // See yieldedVIPs.
		case activePeer(o.guard, move.VIP) != "": // The leader's move has arrived.
		case waits:
			due = earlier(due, retry)
		default:
			h.active[move] = now
		}
	}
	if len(h.active) == 0 {
		return nil, due
	}
	units, worst := o.Units(), map[string]fitness.Condition{}
	for move, vacant := range maps.Clone(h.active) {
		if activePeer(o.guard, move.VIP) != "" {
			vacant = time.Time{}
		} else if vacant.IsZero() {
			vacant = now
		}
		delete(h.active, move)
		u, exists := units[move.VIP]
		if !exists || !all.StaysOutranked(u, self, move.Condition) {
			continue
		}
		if !vacant.IsZero() {
			deadline := vacant.Add(handoverWait + failoverAfter(o.View))
			if !now.Before(deadline) {
				h.retry[move] = now.Add(handoverRetry)
				due = earlier(due, h.retry[move])
				continue
			}
			due = earlier(due, deadline)
		}
		h.active[move] = vacant
		for _, name := range u.VIPs {
			if c, found := worst[name]; !found || move.Condition < c {
				worst[name] = move.Condition
			}
		}
	}
	reasons = make(map[string]string, len(worst))
	for name, c := range worst {
		reasons[name] = "this node " + c.Rule().Text
	}
	return reasons, due
}

// markHandedOver makes the guard unable to hold the VIPs that have a reason.
func markHandedOver(vips []vip.VIP, reasons map[string]string) {
	for i, v := range vips {
		if why := reasons[v.Name]; why != "" {
			vips[i].Unrouted, vips[i].Yielded = why, true
		}
	}
}
