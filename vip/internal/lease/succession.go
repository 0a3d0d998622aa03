package lease

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// This file moves a VIP from a lost holder to a successor, without a leader or a disk.
//
// A successor takes a step: it makes a placement on itself, of a higher generation than the newest
// one that it knows. The step travels in heartbeats and is granted like any placement, so no rule
// here is needed to keep two holders apart. The rules make one node step, and only when it has to.

// lagAfter is how long a node may lack what another one has applied from the log, before it counts
// as lagging. It is noticed within twice this time.
const lagAfter = int64(time.Second)

// startGrace is how long after its silence a guard waits for a holder that it has not seen fit yet.
// Otherwise the first of the nodes that start together would take all VIPs.
const startGrace = 500 * ms

// succession is what a machine needs to know of the cluster before it takes a step.
type succession struct {
	inTouchFrom int64 // Since then a majority that grants has heard this node; 0: none does.
	checkedAt   int64

	// Log indexes. A node that has applied less than expected is lagging.
	expected, newest uint64
	sampledAt        int64
}

// candidacy is this node's wait for its turn to take over a VIP.
type candidacy struct {
	from  model.Epoch // of the placement whose holder is lost
	since int64       // 0: the holder is not lost, or this node cannot take over
	due   int64
}

// observe updates the succession from what the peers have reported.
func (m *Machine) observe(now int64) {
	s := &m.succession
	newest, voters := m.applied, 0
	if m.selfVoter {
		voters++
	}
	for _, p := range m.peers {
		if !p.present() {
			continue
		}
		newest = max(newest, p.applied)
		p.wasFit = p.wasFit || p.flags&flagFit != 0
		if p.voter && p.flags&flagSilent == 0 && !slices.Contains(p.suspects, m.self) {
			voters++
		}
	}

	switch {
	case voters < m.quorum():
		s.inTouchFrom = 0
	case s.inTouchFrom == 0, now-s.checkedAt > m.prof.promise: // This guard may have been stopped.
		s.inTouchFrom = now
	}
	s.checkedAt = now
	if s.inTouchFrom != 0 {
		m.lone.apartFrom = 0
	} else if m.lone.apartFrom == 0 {
		m.lone.apartFrom = now
	}

	if now-s.sampledAt >= lagAfter {
		s.expected, s.newest, s.sampledAt = min(s.newest, newest), newest, now
	}
}

// succeed takes a step for VIP i if its holder is lost and this node's turn has come.
func (m *Machine) succeed(now int64, i int) {
	v := m.vips[i]
	m.resume(v)
	s := &m.succession
	position, called := m.calledToStep(now, i)
	if s.inTouchFrom == 0 || !called || m.hindrance(now, i) != mayAsk {
		v.candidacy = candidacy{}
		return
	}
	c := &v.candidacy
	if c.since == 0 || c.from != v.known {
		*c = candidacy{from: v.known, since: now}
	}
	// After a fault that all nodes shared, the holder gets a detection time to be heard again. So
	// does each successor that comes first, because it may see things differently and never step.
	c.due = max(c.since, s.inTouchFrom+m.prof.promise)
	if k := m.peerIndex(v.knownNode); k >= 0 && !m.peers[k].wasFit {
		c.due = max(c.due, m.vocal()+startGrace)
	}
	c.due += int64(m.ahead(now, i, position)) * m.prof.promise
	if now < c.due {
		return
	}
	// Two successors that step from the same placement get different epochs.
	step := model.Epoch{Generation: v.known.Generation + 1 + uint64(position), Index: v.known.Index}
	m.learn(now, v, step, m.self, m.moveUnderWay(i))
	m.own(v)
	v.candidacy = candidacy{}
}

// calledToStep reports whether this node should take VIP i over, and its position for that. A node
// outside of the order comes last and only fills a vacancy, because the order may be out of date.
func (m *Machine) calledToStep(now int64, i int) (position int, called bool) {
	v, l := m.vips[i], &m.lone
	vacant := !v.want && m.vacant(now, v)
	if position := slices.Index(v.successors, m.self); position >= 0 {
		return position, vacant || m.holderLost(i)
	}
	// With "stop", only the order shows whether a node is in service.
	return len(v.successors), vacant && l.on && !l.Drained && !l.Removed
}

// resume makes the newest placement this node's own if it is a step to this node. That may be a
// step of the guard before this one. A placement from the log has to come from the agent, which
// prepares the host for it, unless the VIP is still held.
func (m *Machine) resume(v *VIP) {
	if v.knownNode != m.self || v.placed.Node == "" || v.placed.Node == m.name && v.placed.Epoch == v.known {
		return
	}
	if v.held || v.known.Index <= m.applied {
		m.own(v)
	}
}

// own has this node ask for the newest placement, whatever its agent has applied.
func (m *Machine) own(v *VIP) {
	v.taken = model.Placement{VIP: v.Name, Node: m.name, Epoch: v.known}
	v.placed, v.lapsed = v.taken, false
}

// keepTaken puts a step of this node in the place of an older placement from the agent.
func (v *VIP) keepTaken() {
	if v.taken.Epoch.Compare(v.placed.Epoch) > 0 {
		v.placed = v.taken
	} else {
		v.taken = model.Placement{}
	}
}

// holderLost reports whether the node of the newest placement of VIP i will not serve it.
func (m *Machine) holderLost(i int) bool {
	v := m.vips[i]
	overdue := min(v.known.Index, m.succession.expected) // A node below it lacks the placement.
	if v.knownNode == m.self {
		return v.placed.Epoch != v.known && m.applied < overdue
	}
	k := m.peerIndex(v.knownNode)
	if k < 0 {
		return false
	}
	p := m.peers[k]
	c := &p.claims[i]
	switch {
	case p.suspect || !p.ever:
		return p.confirmed
	case c.seq == p.seq && c.epoch != v.known:
		return false // Its report is older than the placement, which may be made for its recovery.
	case c.flags&(entryWant|entryHeld) == 0 && p.applied < overdue:
		return true
	}
	return !p.canHold(i)
}

// canHold reports whether p can hold VIP i, as far as this node knows.
func (p *peer) canHold(i int) bool {
	return p.ever && !p.confirmed && p.flags&flagFit != 0 && p.claims[i].flags&entryUnable == 0
}

// ahead returns the number of nodes that should take over VIP i rather than this node, which has
// that position among the successors. A lagging node has an old configuration and an old order, so
// all others come before it.
func (m *Machine) ahead(now int64, i, position int) (n int) {
	v, expected := m.vips[i], m.succession.expected
	if m.vacant(now, v) { // The placement is older than lagAfter then.
		expected = max(expected, v.known.Index)
	}
	for _, p := range m.peers {
		if p.id == v.knownNode || !p.canHold(i) {
			continue
		}
		first := slices.Contains(v.successors[:position], p.id)
		if lags := m.applied < expected; lags != (p.applied < expected) {
			first = lags
		}
		if first {
			n++
		}
	}
	return n
}

// idOf is model.IDOf without the cost of a hash for the nodes of the setup.
func (m *Machine) idOf(name string) model.NodeID {
	if name == m.name {
		return m.self
	}
	for _, p := range m.peers {
		if p.name == name {
			return p.id
		}
	}
	return model.IDOf(name)
}

// unrecorded reports whether the newest placement is a step that the agent does not have.
func (v *VIP) unrecorded() bool {
	return v.known.Generation > v.committed.Generation || v.known == v.committed && v.knownNode != v.committedNode
}
