package single

import (
	"cmp"
	"hash/fnv"
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
)

// cluster is what one node has of all members at one moment. Its methods do no I/O.
type cluster struct {
	self    string
	now     time.Time
	members []state.Node
	removed []string // These previous members may still have a lease.
	voters  []string // A majority of them gives a lease.
	keepers map[string]state.Epoch
	drained map[string]state.Drained

	fingerprint uint64 // It identifies the voters.

	// oldLog means that the log is below state.KeeperLevel, and refuses the commands of that level.
	// Data of 0.4.0 stays there until all hosts have started.
	oldLog bool

	// These are of this node.
	synced, keeps bool
	summary       summary

	// These have only the nodes that have echoed a frame, or a note, within the lease.
	reports map[string]*report
	echoed  map[string]time.Time
	notes   map[string]echoedNote
}

// cluster returns the other nodes as they are now. The caller adds what is of this node.
func (s *Switch) cluster(v *state.View, voters []string) cluster {
	c := cluster{
		self: s.opts.Node, now: time.Now(), members: v.Nodes, voters: voters, keepers: v.Keepers, drained: v.Drained,
		oldLog:  v.Level() < state.KeeperLevel,
		reports: map[string]*report{}, echoed: map[string]time.Time{}, notes: map[string]echoedNote{},
	}
	h := fnv.New64a()
	for _, name := range c.voters {
		h.Write([]byte(name + "\x00"))
	}
	c.fingerprint = h.Sum64()
	if c.fingerprint != s.electorate && len(s.own.Get().Backends) > 0 {
		s.changed = c.now
	}
	s.electorate = c.fingerprint

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range v.Nodes {
		p := s.peers[n.Name]
		if p != nil && c.now.Sub(p.echoed) < lease {
			c.reports[n.Name], c.echoed[n.Name] = p.report, p.echoed
		}
		if p != nil && c.now.Sub(p.note.echoed) < lease {
			c.notes[n.Name] = p.note
		}
	}
	return c
}

func (c cluster) majority() int { return len(c.voters)/2 + 1 }

// mostReport reports whether a majority of the voters has sent a report that passes ok.
func (c cluster) mostReport(ok func(*report) bool) bool {
	n := 0
	for _, name := range c.voters {
		if r := c.reports[name]; r != nil && ok(r) {
			n++
		}
	}
	return n >= c.majority()
}

// needsNoLease reports whether no choice can be settled without this node, so that it may stay
// open by itself.
func (c cluster) needsNoLease() bool {
	return c.keeps || len(c.members) == 1 || slices.Equal(c.voters, []string{c.self})
}

// hearsOfNewer reports whether only the heartbeats of a node arrive, and show a choice that this
// node lacks.
func (c cluster) hearsOfNewer() bool {
	for node, n := range c.notes {
		if c.reports[node] == nil && n.Newest.Compare(c.summary.Newest) > 0 {
			return true
		}
	}
	return false
}

// knowsAllChoices reports whether this node hears the leader. The log that a node replays at its
// start may lack the newest entries.
func (c cluster) knowsAllChoices() bool {
	for _, r := range c.reports {
		if r.Leads {
			return true
		}
	}
	return false
}

// awaited returns the balancers that may still have connections from before a choice.
func (c cluster) awaited(backend string, epoch state.Epoch) (nodes []string) {
	for _, n := range c.members {
		if n.Role == state.Balancer && !c.fenced(n, backend, epoch) {
			nodes = append(nodes, n.Name)
		}
	}
	return append(nodes, c.removed...)
}

// fenced reports whether a node has closed, by its own report or because its lease has ended.
func (c cluster) fenced(n state.Node, backend string, epoch state.Epoch) bool {
	if r := c.reports[n.Name]; r != nil {
		b := r.Backends[backend]
		return b.Fenced && b.Known.Compare(epoch) >= 0
	}
	return !c.isKeeper(n) && c.mostReport(func(r *report) bool {
		b := r.Backends[backend]
		return r.Members == c.fingerprint && b.Known.Compare(epoch) >= 0 && !slices.Contains(b.Leased, n.Name)
	})
}

// absentKeepers returns the balancers that are not heard, and may be open all the same.
func (c cluster) absentKeepers() (nodes []string) {
	for _, n := range c.members {
		if n.Role == state.Balancer && c.reports[n.Name] == nil && c.isKeeper(n) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

func (c cluster) isKeeper(n state.Node) bool {
	_, keeps := c.keepers[n.Name]
	return keeps
}

// tally is how many nodes see a server in each state.
type tally struct {
	serverReport
	up, down, pending, disabled, nodes int
}

func (t tally) healthy() bool { return 2*t.up > t.nodes }

// failed reports whether most nodes cannot use the server, or do not have it. Half of them are
// enough unless it is down for them: the fault may then be theirs, and must not end the sessions of
// the others.
func (t tally) failed() bool {
	usable := 2 * (t.up + t.pending)
	return usable < t.nodes || usable == t.nodes && t.down == 0
}

// tallies returns the servers of a backend in the order of the newest configuration. A drained node
// may be under repair, so it counts only if there is no other.
func (c cluster) tallies(backend string) (all []tally) {
	var lists, drained []*report
	for _, n := range c.members {
		r := c.reports[n.Name]
		if r == nil || len(r.Backends[backend].Servers) == 0 {
			continue
		}
		if _, is := c.drained[n.Name]; is {
			drained = append(drained, r)
		} else {
			lists = append(lists, r)
		}
	}
	if len(lists) == 0 {
		lists = drained
	}
	slices.SortStableFunc(lists, func(a, b *report) int { return cmp.Compare(b.Revision, a.Revision) })
	// Servers are matched by address, because the nodes apply a new name one after the other.
	type place struct {
		address string
		nth     int // A backend may have an address twice.
	}
	index := map[place]int{}
	for _, r := range lists {
		before := map[string]int{}
		for _, s := range r.Backends[backend].Servers {
			key := place{s.Address, before[s.Address]}
			before[s.Address]++
			i, seen := index[key]
			if !seen {
				i, index[key] = len(all), len(all)
				all = append(all, tally{serverReport: s, nodes: len(lists)})
			}
			all[i].Replaced = all[i].Replaced || s.Replaced
			switch s.Health {
			case up:
				all[i].up++
			case down:
				all[i].down++
			case pending:
				all[i].pending++
			case disabled:
				all[i].disabled++
			}
		}
	}
	return all
}
