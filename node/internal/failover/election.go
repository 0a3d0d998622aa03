package failover

import (
	"context"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// electionStep is the time between the attempts of followers, in the order of their names. One
// attempt takes some 10 ms. Two candidates at once split the votes, which was measured to cost 1.2
// s. On a slow disk the two votes of an attempt are added.
const electionStep = 150 * time.Millisecond

// campaign is this node's reaction to the loss of the leader: it stands once, in its turn. That is
// only a shortcut. If it fails, Raft's timers and the rules of package cluster elect a leader.
type campaign struct {
	leader string // the last known one
	lost   string // the leader, if it is gone
	since  time.Time
	stood  bool
}

// next returns the campaign after new information. It begins when the last leader is gone, whether
// or not Raft still names it. It continues while no leader is known, because the first attempt
// makes all nodes forget the old leader, and may fail.
func (c campaign) next(now time.Time, lead cluster.Leadership, gone func(string) bool) campaign {
	if lead.Leader != "" && (lead.Leader != c.leader || !gone(lead.Leader)) {
		c = campaign{leader: lead.Leader}
	}
	if c.lost == "" && !lead.Self && gone(c.leader) {
		c.lost, c.since = c.leader, now
	}
	return c
}

// due returns when the candidate of that rank stands, if its disk takes so long for a write.
func (c campaign) due(rank int, write time.Duration) (at time.Time, ok bool) {
	return c.since.Add(time.Duration(rank) * (electionStep + 2*write)), c.lost != "" && !c.stood
}

// firstGrants is the time in which a holder regains its lease from a guard that has begun to grant.
const firstGrants = 500 * time.Millisecond

// guardStart follows the start of this node's guard, which grants no leases at first.
type guardStart struct {
	silent bool
	ends   time.Time // It is zero while the guard is silent, and after the start.
}

func (s *guardStart) note(now time.Time, silent bool) {
	if s.silent && !silent {
		s.ends = now.Add(firstGrants)
	} else if !now.Before(s.ends) {
		s.ends = time.Time{}
	}
	s.silent = silent
}

// gone is vipstate.Gone, except for a running peer that may lack its lease because of this start.
func (s *guardStart) gone(p vip.PeerState) bool {
	excused := p.Alive && p.AgentAlive && (s.silent || !s.ends.IsZero())
	return vipstate.Gone(p) && !excused
}

// electOnLoss starts an election as soon as a majority of guards has lost the leader, without
// waiting for Raft's timeouts. Raft still decides the election.
func (f *Controller) electOnLoss(ctx context.Context) {
	var c campaign
	var start guardStart
	for {
		lead, leaderChanged := f.Cluster.Leadership().Watch()
		guard, guardChanged := f.Guard.State().Watch()
		pace, paceChanged := f.Cluster.Pace().Watch()
		start.note(time.Now(), guard.Silent)
		c = c.next(time.Now(), lead, func(name string) bool {
			p, known := guard.Peers[name]
			return guard.Connected && known && start.gone(p)
		})
		due := start.ends
		if at, ok := c.due(f.rank(c.lost, firstSuccessor(f.Node.Name, c.lost, f.Views.Get(), guard), guard), pace.Write); ok {
			if time.Now().Before(at) {
				due = earlier(due, at)
			} else {
				c.stood = true
				f.Log.Debug("leader lost, starting an election", "leader", c.lost, "term", lead.Term)
				if err := f.Cluster.Elect(); err != nil {
					f.Log.Debug("election could not be started", "why", err)
				}
			}
		}
		if !watch.Next(ctx, watch.At(due), leaderChanged, guardChanged, paceChanged) {
			return
		}
	}
}

// rank returns this node's place among the possible candidates. The leader's
// first successor comes first, so that the holder leads again. The others are sorted by name, with
// witnesses last, because a witness that leads has to give every address away.
func (f *Controller) rank(leader, first string, s vip.State) (rank int) {
	witness := f.Node.Role == config.Witness
	for name, p := range s.Peers {
		if name != leader && p.Voter && p.Alive && !vipstate.Gone(p) {
			before := p.Witness == witness && name < f.Node.Name || witness && !p.Witness
			if name == first || before && first != f.Node.Name {
				rank++
			}
		}
	}
	return rank
}

// transferEvery is the pause between attempts to transfer leadership. Each blocks commits for up to
// a second.
const transferEvery = 5 * time.Second

// transferLeadership passes leadership to another voter when this node is drained.
func (f *Controller) transferLeadership(ctx context.Context) {
	var tried time.Time
	for {
		lead, leaderChanged := f.Cluster.Leadership().Watch()
		view, viewChanged := f.Views.Watch()
		members, membersChanged := f.Cluster.Members().Watch()
		var again <-chan time.Time
		if _, drained := view.Drained[f.Node.Name]; drained && lead.Self && lead.Barrier && !f.isPlacedHere(view) {
			if wait := time.Until(tried.Add(transferEvery)); wait > 0 {
				again = time.After(wait)
			} else if to := successor(f.Node.Name, members, view, f.Guard.State().Get()); to == "" {
				again = time.After(time.Second) // A guard may be heard by then.
			} else {
				if err := f.Cluster.Transfer(to); err != nil {
					f.Log.Debug("leadership could not be transferred", "to", to, "why", err)
				}
				tried = time.Now()
				again = time.After(transferEvery)
			}
		}
		if !watch.Next(ctx, again, leaderChanged, viewChanged, membersChanged) {
			return
		}
	}
}

// successor returns the voter that gets the leadership, or "". Its guard must be heard now, because
// gossip takes seconds to miss a node. Raft commits nothing during a transfer to a silent node.
func successor(self string, members []cluster.Member, view *state.View, guard vip.State) string {
	for _, m := range members {
		p := guard.Peers[m.Name]
		if _, drained := view.Drained[m.Name]; m.Name != self && m.Voter && m.Alive && !drained && p.Alive && p.AgentAlive && !p.ConfirmedDead {
			return m.Name
		}
	}
	return ""
}

// holds reports whether a VIP is placed on this node.
func (f *Controller) isPlacedHere(view *state.View) bool {
	for _, p := range view.Placements {
		if p.Node == f.Node.Name {
			return true
		}
	}
	return false
}
