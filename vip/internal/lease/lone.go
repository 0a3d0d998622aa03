package lease

import (
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// This file holds a VIP without a majority. candidate.go takes one, judges.go asks the gateway, and
// bid.go settles which of several nodes does so.
//
// A lone holder makes no placement and raises no epoch. So it needs no disk, and it cannot evict a
// holder that has a majority. When it has a majority again, it takes a step as a successor does.

// role is what a node is for one VIP. In a bid, a higher role wins.
type role uint8

const (
	roleNone      role = iota
	roleCandidate      // It takes the VIP if no host answers for it.
	roleSuspended      // Its lease has ended: the gate is closed, and the connections are kept.
	roleLone           // It answers without a majority.
	roleGranted        // It answers by a majority's grants. This role occurs only in bids.
)

const (
	// loneLead is how long before the end of its lease one of two members goes on alone, so that
	// its gate stays open. loneSlack is how late it may be for that, and for each renewal. The
	// other member needs shortWindow to take the VIP, which is longer.
	loneLead, loneSlack = 8 * ms, 40 * ms

	// gatewayPatience is how long such a holder waits for an answer of the gateway.
	gatewayPatience = int64(time.Second)

	// suspensionGrace is how long after it could have resumed a suspended holder gives up.
	suspensionGrace = 400 * ms

	// stepPatience bounds how long a lone holder and a majority wait for each other.
	stepPatience = int64(time.Second)

	// A conflict by ARP counts if it has lasted for conflictLeast, without a pause of conflictPause.
	conflictLeast, conflictPause = 45 * ms, 300 * ms

	// announceUnheard is the time between announcements for a peer that may not read bids.
	announceUnheard = int64(time.Second)

	forever = int64(1<<63 - 1)
)

// lone is a machine's state for all VIPs.
type lone struct {
	// From the setup.
	model.WithoutMajority
	pair      bool // The operator has configured these two members as a pair.
	available bool // That pair has no judge.
	soleVoter bool // This node has the log's only vote.

	on  bool // The rules of this file apply.
	two bool // They do, and the cluster consists of two balancers.

	apartFrom int64 // Since then this node has had no majority; 0: it has one.
	wake      int64 // The next decision is due then; 0: none is.
	judges    judges
	bidAt     int64
}

// strict reports whether a holder needs answers of the tie-break for as long as it is alone.
func (l *lone) strict() bool { return l.two && l.pair && !l.available }

// tenure is the state of one VIP.
type tenure struct {
	role  role
	since int64

	renewed int64 // The lease that a lone holder gives itself ends then.
	backed  int64 // It holds until then, unless a judge answers.

	inquiry  inquiry
	rival    rival
	bidTo    int64 // Until then bids name the VIP although it has no role.
	outdated int64 // Since then a candidate has had a newer configuration.
	deferred int64 // Since then a granted node has waited for a lone holder's step.

	conflictFrom, conflictLast int64
}

// suspended reports whether the VIP is on the link behind a closed gate.
func (v *VIP) suspended() bool { return v.tenure.role == roleSuspended }

// Alone reports whether the VIP is held without a majority's grants.
func (v *VIP) Alone() bool { return v.tenure.role >= roleSuspended }

// Probing reports whether this node looks for another host that answers for the VIP.
func (v *VIP) Probing() bool { return v.tenure.role == roleCandidate || v.suspended() }

// configureLone takes the settings of a setup.
func (m *Machine) configureLone(s *model.Setup) {
	l := &m.lone
	l.WithoutMajority = s.WithoutMajority
	l.pair = s.Pair != nil && m.twoBalancers()
	l.available = l.pair && s.Pair.Available
	l.soleVoter = s.SelfVoter && m.twoBalancers() && !s.Peers[0].Voter
	m.SetJudges(s.Judges())
}

func (m *Machine) twoBalancers() bool {
	return len(m.peers) == 1 && !m.witness && !m.peers[0].witness
}

// chooseRules decides whether VIPs are held without a majority, and who votes. Both of two members
// vote then, whichever has the log's vote, so that neither is a majority without the other.
func (m *Machine) chooseRules() {
	l := &m.lone
	on := l.Serve
	for _, p := range m.peers {
		on = on && !p.predatesBids()
	}
	on = on || l.pair
	if on != l.on {
		m.report()
	}
	l.on, l.two, l.wake = on, on && m.twoBalancers(), 0
	m.selfVoter = m.logVoter || l.two
	for _, p := range m.peers {
		p.voter = p.logVoter || l.two
	}
}

func (p *peer) predatesBids() bool { return p.ever && p.flags&flagBids == 0 }

// reached reports whether the time t has come, and otherwise schedules a step for it.
func (m *Machine) reached(now, t int64) bool {
	if now < t && (m.lone.wake == 0 || t < m.lone.wake) {
		m.lone.wake = t
	}
	return now >= t
}

// setRole changes the role for v, and has the other nodes informed at once.
func (m *Machine) setRole(now int64, v *VIP, r role) {
	t := &v.tenure
	if t.role == r {
		return
	}
	if max(t.role, r) >= roleSuspended {
		m.chatty = true
		m.report()
	}
	*t = tenure{role: r, since: now, rival: t.rival, bidTo: now + 2*bidEvery}
	m.lone.bidAt = 0
}

// continuesAlone lets one of two members go on without a gap when the grants for VIP i end, and
// reports whether it does. No majority can exist elsewhere, and the other member probes first.
func (m *Machine) continuesAlone(now int64, i int, why refusal) bool {
	v := m.vips[i]
	if !m.lone.two || now >= v.gateEnd+loneSlack {
		return false
	}
	end := m.LeaseEnd(i)
	if m.reached(now, end-m.prof.lease/2) {
		m.lone.judges.needed = true
	}
	if why == mayAsk && !m.reached(now, end-loneLead) {
		return false
	}
	m.setRole(now, v, roleLone)
	t := &v.tenure
	t.renewed = now + m.prof.lease
	switch {
	case m.lone.strict(): // The last grant is as good as an answer of the tie-break.
		t.backed = v.gateEnd - m.prof.lease + m.lone.judges.life
	case m.lone.judges.well:
		t.backed = now + gatewayPatience
	default: // A gateway that was silent before is no sign that this node is cut off.
		t.backed = forever
	}
	m.holdAlone(now, i)
	return true
}

// lose ends the answering for VIP i, whose lease is over. If this node may resume without a
// majority, the address stays on the link for its connections.
func (m *Machine) lose(now int64, i int, why refusal) {
	v, l := m.vips[i], &m.lone
	hopeless := !l.two && !v.Routed && l.judges.heard() == 0
	if !l.on || hopeless || v.routing.in { // A VRRP group has backups, which wait for a good-bye.
		m.drop(now, i, why)
		return
	}
	trusted := v.tenure.backed == forever || !l.judges.well && !l.strict()
	m.setRole(now, v, roleSuspended)
	if trusted {
		v.tenure.backed = forever
	}
	v.lostWhy, v.gateAt, v.gateEnd = why, 0, 0
	m.giveBack(i)
}

// holdAlone decides about VIP i, which is held without grants.
func (m *Machine) holdAlone(now int64, i int) {
	v := m.vips[i]
	t := &v.tenure
	switch why := m.hindrance(now, i); {
	case m.superseded():
		m.drop(now, i, leftBehind)
	case why != mayAsk && why != hearsNobody:
		m.drop(now, i, why)
	case v.want && m.leaseAt(i, v.placed.Epoch) >= now+m.prof.gate:
		m.answerAs(now, v, roleNone)
	case m.outbid(now, i), m.overruled(now, i):
		m.drop(now, i, outranked)
	case m.passesOn(now, i):
		m.drop(now, i, passedOn)
	case v.suspended():
		m.resumeAlone(now, i)
	case now >= t.renewed+loneSlack: // This guard was stopped, so the VIP may have been taken.
		m.lose(now, i, leaseOver)
	case !m.backed(now, v):
		m.drop(now, i, unbacked)
	case m.lone.on && !m.lone.Removed:
		t.renewed = now + m.prof.lease
	case m.reached(now, t.renewed):
		m.drop(now, i, hearsNobody)
	}
}

// backed reports whether the judges let a lone holder go on. One answer is enough for good, so that
// it bears a restart of the gateway. Only a pair's tie-break has to go on answering.
func (m *Machine) backed(now int64, v *VIP) bool {
	t := &v.tenure
	if t.backed == forever {
		return true
	}
	m.lone.judges.needed = true
	if proof := m.proof(now, v); m.lone.strict() {
		t.backed = max(t.backed, proof.asked+m.lone.judges.life)
	} else if proof.asked >= t.since {
		t.backed = forever
	}
	return !m.reached(now, t.backed)
}

// resumeAlone lets a suspended holder answer again if no other host does, or gives up.
func (m *Machine) resumeAlone(now int64, i int) {
	v := m.vips[i]
	due := v.tenure.since + m.window(i)
	if m.lone.apartFrom != 0 && !m.lone.two {
		due = max(due, min(m.lone.apartFrom, v.tenure.since)+m.failoverTime())
	}
	switch {
	case v.known != v.heldEpoch && v.knownNode != m.self:
		m.drop(now, i, newerKnown)
	case m.lacksMajority() && m.inquire(now, i, due):
		m.answerAs(now, v, roleLone)
	case m.reached(now, due+suspensionGrace):
		m.drop(now, i, v.lostWhy)
	}
}

// answerAs has a held VIP answered for in that role from now on.
func (m *Machine) answerAs(now int64, v *VIP, r role) {
	if v.suspended() {
		v.refreshAt, v.announceN, v.announceAt = now, 0, now
	}
	m.setRole(now, v, r)
	v.heldEpoch, v.lapsed, v.lostWhy = v.known, false, mayAsk
	if r == roleLone {
		v.tenure.renewed, v.tenure.backed = now+m.prof.lease, forever
		if m.lone.strict() {
			v.tenure.backed = m.proof(now, v).asked + m.lone.judges.life
		}
	}
}

// loneEnd is the end of the lease of a VIP that is held without grants.
func (m *Machine) loneEnd(v *VIP) int64 {
	if m.lone.strict() {
		return min(v.tenure.renewed, v.tenure.backed)
	}
	return v.tenure.renewed
}

// legitimize takes a step for VIP i if it is held alone and this node has a majority again. So the
// VIP stays where its connections are. The placed node must be known not to hold it.
func (m *Machine) legitimize(now int64, i int) {
	v, from := m.vips[i], m.succession.inTouchFrom
	if v.tenure.role != roleLone || from == 0 || v.knownNode == m.self || m.outbid(now, i) {
		return
	}
	if k := m.peerIndex(v.knownNode); k >= 0 {
		p := m.peers[k]
		free := p.confirmed || p.present() && p.claims[i].flags&entryHeld == 0
		if !m.reached(now, from+2*bidEvery) || !free {
			return
		}
	}
	m.learn(v, model.Epoch{Generation: v.known.Generation + 1, Index: v.known.Index}, m.self, false)
	m.own(v)
}

// overruled reports whether a majority that this node reaches leaves VIP i with another node.
func (m *Machine) overruled(now int64, i int) bool {
	v, from := m.vips[i], m.succession.inTouchFrom
	return from != 0 && v.knownNode != m.self && m.reached(now, max(from, v.tenure.since)+stepPatience)
}

// defers reports whether this node, which has the grants for VIP i, waits for a lone holder's step.
func (m *Machine) defers(now int64, i int) bool {
	t := &m.vips[i].tenure
	if !m.heldByPeer(i, flagAlone) {
		t.deferred = 0
		return false
	}
	if t.deferred == 0 {
		t.deferred = now
	}
	return !m.reached(now, t.deferred+stepPatience)
}

// heldByPeer reports whether a peer that is heard holds VIP i. alone is flagAlone or 0.
func (m *Machine) heldByPeer(i int, alone msgFlags) bool {
	for _, p := range m.peers {
		if p.present() && p.claims[i].flags&entryHeld != 0 && p.flags&flagAlone == alone {
			return true
		}
	}
	return false
}

// replaces reports whether this node holds alone all that is placed on the silent peer p, which
// sends no bids either. Without a majority there is no better evidence that p is dead.
func (m *Machine) replaces(now int64, p *peer) (alone bool) {
	if m.lone.apartFrom == 0 || now < p.biddingTo {
		return false
	}
	for _, v := range m.vips {
		here := v.tenure.role == roleLone
		if v.knownNode == p.id && !here {
			return false
		}
		alone = alone || here && now-v.tenure.since >= bidLife || here && v.knownNode == p.id
	}
	return alone
}

// contested takes another host's ARP for VIP i, and reports whether this node has stopped answering.
// A lone holder defends its address, but gives way to a host that does so too (RFC 5227, 2.4). That
// settles what bids cannot: an older guard, other keys, or a network that drops bids.
func (m *Machine) contested(now int64, i int) bool {
	v := m.vips[i]
	t := &v.tenure
	switch t.role {
	case roleCandidate:
		t.inquiry.answered(now)
	case roleSuspended:
		m.drop(now, i, outranked)
		return true
	case roleLone:
		if now-t.conflictLast > conflictPause || now < t.rival.until {
			t.conflictFrom = now
		}
		t.conflictLast = now
		if now-t.conflictFrom >= conflictLeast {
			m.drop(now, i, contested)
			return true
		}
	}
	return false
}

// announceGap is how long a holder sends no announcement.
func (m *Machine) announceGap(v *VIP) int64 {
	if v.Alone() && m.lone.pair && m.peers[0].flags&flagBids == 0 {
		return announceUnheard
	}
	return announceEvery
}
