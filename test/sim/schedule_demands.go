package sim

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/state"
)

// What no design can give. A schedule counts each action or demand that it leaves out for such a reason.
const (
	onlyCopy       = "exception: the only copy of a change would be lost"
	staleHostAlone = "exception: a stale host would boot alone"
	unstagedKey    = "exception: during an upgrade from 0.4.0, a removal changes the key at once"
	absentKeeper   = "exception: of two hosts, the absent one may still use the former server"
)

func (s *schedule) except(name string) (done bool) {
	s.counts[name]++
	return false
}

const (
	// demandLimit is how long a healthy majority may take to serve and to commit. It gets the time of
	// demandWrites writes to its slowest disk on top.
	demandLimit  = 20 * time.Second
	demandWrites = 16
	// bearableLoss is how long all packets may be lost without the end of a session.
	bearableLoss = 2 * time.Second
	// aftermath is how long a fault can still end a session when it is over.
	aftermath = 3 * time.Second
	// guardSilence is how long a guard that starts grants nothing, with its first heartbeats.
	guardSilence = longestLease + 500*time.Millisecond
)

// observe checks what must hold at every moment. Two holders and two writers are found when they
// begin, by World.judge and sessionEngine.
func (s *schedule) observe() {
	for _, n := range s.w.Nodes {
		if h := s.hosts[n]; h != nil && !n.retired {
			s.notePath(n, h)
			s.checkRevision(n, h)
		}
	}
	// A choice that follows a failed check is not made before the log commits again.
	for server, at := range s.failed {
		if s.committed.Sub(at) > demandLimit {
			delete(s.failed, server)
		}
	}
	s.failed[s.sessions.down] = time.Now()
	holder := s.w.Holder("public")
	lost := func(n *Node) bool {
		if holder == nil || holder == n || !s.runs(n) {
			return false
		}
		guard := n.agent.State().Get()
		_, held := guard.Held["public"]
		return !held && !guard.Parked["public"].Planned && !slices.Contains(guard.Retained, "public")
	}
	for _, o := range s.sessions.reap(lost) {
		if !s.hasCause(o) {
			how := map[bool]string{true: "a fence", false: "the loss of the address"}[o.fenced]
			s.w.violate("a session was ended without a cause, by %s: %s/%s on %s", how, o.backend, o.server, o.engine.node.Name)
		}
	}
	if holder != nil && s.runs(holder) {
		s.hosts[holder].engine.connect()
	}
}

// notePath records the faults that may end a node's sessions.
func (s *schedule) notePath(n *Node, h *hostState) {
	now, voters := time.Now(), h.guard.voters()
	if !s.runs(n) || h.removed || n.disk.failed() || voters == nil {
		h.troubled = now
	}
	if n.interfaceDown {
		h.unplugged = now
	}
	if s.lacksHeartbeatKey(n) {
		if n.view().Level() < node.AutomaticLevel {
			s.except(unstagedKey)
			h.troubled = now
		} else if now.Sub(h.troubled) <= 2*tick { // It was away, and is back when it has the key.
			h.troubled = now
		}
	}
	if !s.hearsMost(n, voters) || !s.hearsMost(n, s.hosts[s.newest()].guard.voters()) {
		h.isolated = now
	} else if now.Sub(h.isolated) > guardSilence/3 { // A shorter contact may renew nothing.
		h.inQuorum = now
	}
	if h.isolated.Equal(now) && now.Sub(h.inQuorum) > bearableLoss+tick {
		h.leaseless = now
	}
}

// lacksHeartbeatKey reports whether the others send heartbeats that a node cannot read yet.
func (s *schedule) lacksHeartbeatKey(n *Node) bool {
	return n.view().Founded() && !n.readsKeyOf(s.newest())
}

// hearsMost reports whether a node exchanges heartbeats with a majority of these voters.
func (s *schedule) hearsMost(n *Node, voters []string) bool {
	heard := 0
	for _, o := range s.members() {
		answers := s.connected(n, o, cutDatagrams) && s.runs(o) && time.Since(s.hosts[o].troubled) > guardSilence
		if slices.Contains(voters, o.Name) && (o == n || answers && s.hosts[o].engine.opened.Load()) {
			heard++
		}
	}
	return 2*heard > len(voters)
}

// hasCause reports whether something on a session's own path explains its end.
func (s *schedule) hasCause(o *session) bool {
	n := o.engine.node
	h, v := s.hosts[n], s.newest().view()
	removed := slices.ContainsFunc(append(slices.Clone(v.Revisions), v.Revision), func(r state.ConfigRevision) bool {
		return r.Number > o.began.Revision.Number && !bytes.Contains(r.Text, []byte(`"single"`))
	})
	switch {
	case o.engine.ended(), time.Since(h.troubled) < aftermath:
		return true
	case !o.fenced:
		return time.Since(h.isolated) < aftermath || time.Since(h.unplugged) < aftermath
	}
	return removed || !s.failed[o.server].IsZero() || time.Since(h.leaseless) < aftermath || o.began.Level() < state.KeeperLevel
}

// checkRevision fails if a host runs an older revision than it has stored, or than it has to know.
func (s *schedule) checkRevision(n *Node, h *hostState) {
	if h.lostUpTo != 0 && !n.view().Founded() || n.agent == nil {
		return
	}
	if h.stored < h.floor && h.guard.voters() == nil && s.bootsAlone(n, h) {
		h.floor = h.stored
		s.except(staleHostAlone)
	}
	if h.engine.config() == nil {
		return
	}
	v := n.view()
	if v.Revision.Number < h.floor {
		s.w.violate("%s has returned from revision %d to %d", n.Name, h.floor, v.Revision.Number)
	}
	if v.Index >= h.lostUpTo {
		h.lostUpTo = 0
	}
	if v.Revision.Number != h.ran || !s.healthy(n) || n.disk.pace() > 0 {
		h.ran, h.ranSince = v.Revision.Number, time.Now()
	}
	if time.Since(h.ranSince) > time.Second+3*n.disk.slowest() {
		h.floor, h.stored = h.ran, h.ran
	}
}

// bootsAlone reports whether a reverted host has lost contact with the newer nodes that it knows.
func (s *schedule) bootsAlone(n *Node, h *hostState) bool {
	return !s.runs(n) || n.disk.failed() || !slices.ContainsFunc(s.members(), func(o *Node) bool {
		_, known := n.view().Node(o.Name)
		return known && o != n && s.runs(o) && !o.disk.failed() && s.connected(n, o, cutStreams) && o.view().Revision.Number >= h.floor
	})
}

// majority returns the largest set of healthy nodes that reach each other, if it is a majority of
// the voters. While the voters change, it must be one of each set that a member knows.
func (s *schedule) majority() (best []*Node) {
	members := s.members()
	for set := range 1 << len(members) {
		var nodes []*Node
		for i, n := range members {
			if set>>i&1 == 1 {
				nodes = append(nodes, n)
			}
		}
		tooFew := func(n *Node) bool {
			voters := s.hosts[n].guard.voters()
			absent := slices.DeleteFunc(slices.Clone(voters), func(name string) bool { return slices.Contains(names(nodes), name) })
			return voters != nil && 2*len(absent) >= len(voters)
		}
		if len(nodes) > len(best) && 2*len(nodes) > len(members) && s.clique(nodes) && !slices.ContainsFunc(members, tooFew) {
			best = nodes
		}
	}
	return best
}

// demand waits, with all faults in place, until a change is committed and clients are served. It
// reports false if there is no healthy majority to demand that from.
func (s *schedule) demand() bool {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	var committed atomic.Bool
	var asking atomic.Int32
	revision, limit := s.c.newest(), demandLimit
	for begin := time.Now(); ; s.step() {
		nodes := s.majority()
		if nodes == nil {
			s.counts["episodes without a healthy majority"]++
			if s.w.defaultRule {
				s.demandWithoutMajority()
			}
			return false
		}
		if !committed.Load() && asking.Load() == 0 {
			for _, n := range nodes {
				agent := n.node
				asking.Add(1)
				s.jobs.Go(func() {
					defer asking.Add(-1)
					if agent.Propose(ctx, state.Tick{}) == nil {
						committed.Store(true)
					}
				})
			}
		}
		lacks := s.unserved(nodes, revision)
		if !committed.Load() {
			lacks = "no change is committed"
		}
		if lacks == "" {
			s.committed = begin
			s.counts["demands met"]++
			return true
		}
		for _, n := range s.members() {
			limit = max(limit, demandLimit+demandWrites*n.disk.pace())
		}
		if time.Since(begin) > limit {
			s.w.Fatalf("%s, although %v have been a healthy majority for %v", lacks, names(nodes), limit)
		}
	}
}

// unserved returns what the clients lack, or "".
func (s *schedule) unserved(majority []*Node, revision uint64) string {
	v := s.newest().view()
	able := func(n *Node) bool {
		_, drained := v.Drained[n.Name]
		return !drained && !n.interfaceDown
	}
	if !slices.ContainsFunc(majority, able) {
		return ""
	}
	for _, name := range vips {
		switch n := s.w.Holder(name); {
		case n == nil || !s.runs(n):
			return "no node serves " + name
		case n.view().Revision.Number < revision:
			return fmt.Sprintf("an old revision is served: %s holds %s with %d instead of %d", n.Name, name, n.view().Revision.Number, revision)
		}
	}
	n := s.w.Holder("public")
	if e := s.hosts[n].engine; databaseOf(e.config()) != "" && v.Level() >= node.AutomaticLevel && !e.connect() {
		for keeper := range v.Keepers {
			if !slices.Contains(names(majority), keeper) {
				s.except(absentKeeper)
				return ""
			}
		}
		return "the database has no writer on " + n.Name
	}
	return ""
}
