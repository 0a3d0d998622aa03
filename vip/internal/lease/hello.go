package lease

import (
	"encoding/binary"
	"slices"

	"github.com/skeinlb/skein/vip/internal/model"
)

// A hello is broadcast on the segment of each VIP, with the EtherType of bids. So the nodes know
// whether bids would pass before they need them, and notice the loss of a segment that carries no
// heartbeats.
//
//	0  202   1  which key   2  1 if the node can write its log   3  zero   4  from (8)   12  tag
const (
	helloFormat = 202
	helloSize   = 12

	// A hello goes out with the first heartbeat after helloEvery, so it needs no wake-up of its own.
	helloEvery = 190 * ms

	// helloLife outlasts two lost hellos.
	helloLife = 650 * ms

	// reachSettles is how long a better reach has to last before it counts. When a cut heals, the
	// holders must compare what they have heard during the cut, not after it.
	reachSettles = 300 * ms
)

// reach is how much a node hears on a segment. It ranks nodes, and never keeps one from serving.
type reach uint8

const (
	reachNobody  reach = iota // The agent has listened, and no frame for this host has arrived.
	reachHosts                // Nothing is known against the segment.
	reachGateway              // The gateway or the tie-break answers too.
)

// segment is the network at one interface that has VIPs.
type segment struct {
	index  int // of the interface
	name   string
	since  int64                  // Hellos are awaited from then on.
	hellos map[model.NodeID]int64 // The arrival of each peer's last hello.

	heard, missing int   // These count the peers as model.Segment does, to report a change at once.
	heardSince     int64 // Since then heard has been above zero.

	reach       reach
	betterSince int64 // 0: the reach is not rising.
}

// SetSegment sets the physical interface of VIP i. A routed VIP has none.
func (m *Machine) SetSegment(now int64, i, index int, name string) {
	s := m.segmentAt(index)
	if s == nil {
		s = &segment{index: index, since: now, hellos: map[model.NodeID]int64{}, reach: reachHosts}
		m.segments = append(m.segments, s)
	}
	s.name = name
	former := m.vips[i].segment
	m.vips[i].segment = s
	if former != nil && former != s {
		m.pruneSegments()
	}
}

func (m *Machine) segmentAt(index int) *segment {
	for _, s := range m.segments {
		if s.index == index {
			return s
		}
	}
	return nil
}

// pruneSegments forgets the segments that no VIP is on.
func (m *Machine) pruneSegments() {
	m.segments = slices.DeleteFunc(m.segments, func(s *segment) bool {
		return !slices.ContainsFunc(m.vips, func(v *VIP) bool { return v.segment == s })
	})
}

// hears reports whether hellos of p were arriving at the time t.
func (s *segment) hears(p *peer, t int64) bool {
	at := s.hellos[p.id]
	return at != 0 && t-at < helloLife
}

// heardFor reports whether hellos have been arriving for the time d. s may be nil.
func (s *segment) heardFor(now, d int64) bool { return s != nil && now-s.heardSince >= d }

// misses reports whether the heartbeats of p arrive, and its hellos do not.
func (s *segment) misses(p *peer) bool {
	awaitedFrom := max(s.since, p.presentSince, s.hellos[p.id])
	return p.present() && p.flags&flagHellos != 0 && p.heard-awaitedFrom >= helloLife
}

// bidsPass reports whether the hellos of all other balancers have reached the segment of v for as
// long as their heartbeats have arrived. The lack of a bid then shows that none of them holds v.
func (m *Machine) bidsPass(v *VIP) bool {
	for _, p := range m.peers {
		if !p.witness && (v.segment == nil || !v.segment.hears(p, p.heard)) {
			return false
		}
	}
	return true
}

// followSegments updates what the decisions of a step read about the segments.
func (m *Machine) followSegments(now int64) {
	for _, s := range m.segments {
		heard, missing := 0, 0
		for _, p := range m.peers {
			// A live peer goes from heard to missing in one step, at the arrival of a heartbeat.
			if s.misses(p) {
				missing++
			} else if s.hears(p, now) || p.present() && s.hears(p, p.heard) {
				heard++
			}
		}
		if s.heard == 0 {
			s.heardSince = now
		}
		// A split may have healed. Clients may have followed a holder on its other side, which is gone.
		rejoined := heard > s.heard
		if heard != s.heard || missing != s.missing {
			s.heard, s.missing = heard, missing
			m.report()
		}
		reachesMore := s.settle(now, m.presentReach(now, s))
		if (rejoined || reachesMore) && m.lone.apartFrom != 0 {
			m.healed(now)
		}
	}
}

func (m *Machine) presentReach(now int64, s *segment) reach {
	switch {
	case s.heard == 0 && slices.Contains(m.host.Isolated, s.name):
		return reachNobody
	case m.lone.judges.answering(now):
		return reachGateway
	}
	return reachHosts
}

// settle lowers the reach to r at once, or raises it after reachSettles. It reports a rise.
func (s *segment) settle(now int64, r reach) bool {
	switch {
	case r <= s.reach:
		s.reach, s.betterSince = r, 0
	case s.betterSince == 0:
		s.betterSince = now
	case now-s.betterSince >= reachSettles:
		s.reach, s.betterSince = r, 0
		return true
	}
	return false
}

// sendsHellos reports whether the peers can expect hellos of this node.
func (m *Machine) sendsHellos() bool { return len(m.segments) > 0 && len(m.peers) > 0 && !m.witness }

// sendHello asks for ActHello when it is due.
func (m *Machine) sendHello(now int64) {
	if m.sendsHellos() && m.dueWithHeartbeat(now, m.helloAt) {
		m.helloAt = now + helloEvery
		m.out = append(m.out, Action{Kind: ActHello})
	}
}

// Hellos passes the hello to send once for each interface. It is made in buf, which is returned for
// the next call.
func (m *Machine) Hellos(buf []byte, send func(index int, hello []byte)) []byte {
	c := m.former.own
	buf = append(buf[:0], helloFormat, c.keys[0].id, bit(m.agentAlive && !m.host.CannotWrite), 0)
	buf = binary.BigEndian.AppendUint64(buf, uint64(m.self))
	buf = m.appendHealth(append(buf, c.tag(c.keys[0], buf)...))
	for _, s := range m.segments {
		send(s.index, buf)
	}
	return buf
}

// IsHello tells a hello from a bid or a heartbeat.
func IsHello(b []byte) bool { return len(b) > 0 && b[0] == helloFormat }

// HearHello takes a hello that has arrived at the interface with that index. Ethernet may have
// padded it.
func (m *Machine) HearHello(now int64, index int, packet []byte) {
	const end = helloSize + wireTag
	s := m.segmentAt(index)
	if s == nil || len(packet) < end || !IsHello(packet) || m.former.own.signer(packet[:end]) < 0 {
		return
	}
	if k := m.peerIndex(model.NodeID(binary.BigEndian.Uint64(packet[4:]))); k >= 0 {
		p := m.peers[k]
		s.hellos[p.id] = now
		p.helloAt, p.canWrite = now, packet[2] == 1
		m.hearHealth(now, p, packet)
	}
}

// reportSegments describes the segments in the memory of the last report.
func (m *Machine) reportSegments(old []model.Segment) []model.Segment {
	all := slices.Grow(old[:0], len(m.segments))[:len(m.segments)]
	for k, s := range m.segments {
		missing := all[k].Missing[:0]
		for _, p := range m.peers {
			if s.misses(p) {
				missing = append(missing, p.name)
			}
		}
		all[k] = model.Segment{Interface: s.name, Heard: s.heard, Missing: missing}
	}
	return all
}
