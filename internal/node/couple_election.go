package node

import (
	"context"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/vipstate"
	"github.com/skeinlb/skein/vip"
)

// electionStep is between the attempts of followers, in the order of their names: two candidates at once split the votes, which
// cost 1.2 s when measured; one attempt takes some 10 ms.
const electionStep = 150 * time.Millisecond

// electionTries bounds the attempts after one loss; then Raft's own timers have long since taken over.
const electionTries = 4

// campaign is what this node does about a leader that is gone, until there is another one.
type campaign struct {
	led   string // who led last
	term  uint64 // in which term
	lost  string // the leader; "": none is missed
	since time.Time
	tries int

	heard uint64    // the term in which another one stood last
	hold  time.Time // it may still win: not before this
	ahead int       // so many that come before this node cannot win
}

// next takes the newest of what is known and returns the campaign as it goes on. The loss of who led last begins it, whether or not
// raft still names him. That nobody is known to lead does not end it, because the first candidate's attempt makes everybody forget the
// old leader, and may fail.
//
// A candidate that asked this node for its vote gets a step's time from then: on a slow disk its own vote alone may have taken as
// long, and to stand beside it would depose it. One whose log is older than this node's cannot win: its successor's turn has come.
func (c campaign) next(now time.Time, lead cluster.Leadership, rival cluster.Rival, gone func(string) bool) campaign {
	if lead.Leader != "" {
		if lead.Leader != c.led || !gone(lead.Leader) {
			c = campaign{}
		}
		c.led, c.term = lead.Leader, lead.Term
	}
	if c.lost == "" && !lead.Self && gone(c.led) {
		c.lost, c.since = c.led, now
	}
	if c.lost != "" && rival.Term > max(c.term, c.heard) {
		c.heard = rival.Term
		if rival.Behind {
			c.ahead++
		} else {
			c.hold = rival.At.Add(electionStep)
		}
	}
	return c
}

// due is when to stand for election next: in turns by rank of all candidates. Each round gets twice the time of the one before, since
// standing again gives up the votes that are on their way: on a slow disk these may take longer than a round.
func (c campaign) due(rank, candidates int) (at time.Time, ok bool) {
	if c.lost == "" || c.tries >= electionTries {
		return time.Time{}, false
	}
	if c.tries == 0 {
		rank = max(rank-c.ahead, 0)
	}
	at = c.since.Add(time.Duration(rank<<c.tries+(1<<c.tries-1)*candidates) * electionStep)
	if at.Before(c.hold) {
		at = c.hold
	}
	return at, true
}

// coupleElection: the leader is gone, as a majority says -> an election at once, without Raft's calm time-outs. The detector
// triggers, Raft decides.
func (n *Node) coupleElection(ctx context.Context) {
	var c campaign
	for {
		lead, led := n.cluster.Leadership().Watch()
		rival, stood := n.cluster.Rival().Watch()
		seen, saw := n.guard.State().Watch()
		c = c.next(time.Now(), lead, rival, func(name string) bool {
			p, known := seen.Peers[name]
			return seen.Connected && known && vipstate.Gone(p)
		})
		var due <-chan time.Time
		if at, ok := c.due(n.rank(c.lost, seen)); ok {
			if wait := time.Until(at); wait > 0 {
				due = time.After(wait)
			} else {
				c.tries++
				n.log.Info("leader lost, starting an election", "leader", c.lost, "term", lead.Term, "attempt", c.tries)
				if err := n.cluster.Elect(); err != nil {
					n.log.Warn("election could not be started", "why", err)
				}
				continue // when the next attempt is due
			}
		}
		select {
		case <-led:
		case <-stood:
		case <-saw:
		case <-due:
		case <-ctx.Done():
			return
		}
	}
}

// rank is this node's place among the voters that can stand for election, and how many these are: by name, and witnesses behind the
// others, since one that leads has to give every address away.
func (n *Node) rank(leader string, s vip.State) (rank, of int) {
	of = 1
	witness := n.conf.Role == config.Witness
	for name, p := range s.Peers {
		if name != leader && p.Voter && p.Alive && !vipstate.Gone(p) {
			of++
			if p.Witness == witness && name < n.conf.Name || witness && !p.Witness {
				rank++
			}
		}
	}
	return rank, of
}
