package lease

import "github.com/skeinlb/skein/vip/internal/text"

// This file is failover_after. It only delays the taking of a VIP. Leases still end within
// maxPromise, and a peer is still suspected then, so the proof does not depend on it.

const relaxedName = "relaxed"

// relaxed returns p with a promise of failoverAfter, as far as maxPromise permits. It keeps ten
// heartbeats in a promise, because two intervals are added to each failover.
func (p profile) relaxed(failoverAfter, late, rtt int64) profile {
	promise := min(failoverAfter, maxPromise)
	if promise <= p.promise {
		return p
	}
	interval := max(p.interval, promise/10/ms*ms)
	return class{relaxedName, interval, promise / interval}.stretched(late, rtt)
}

// FailoverAfter is the longest pause that must not move a VIP, or 0.
func (m *Machine) FailoverAfter() int64 { return m.failoverAfter }

// tolerance is the longest silence that such a pause causes. It may begin an interval after a
// heartbeat, and end an interval before the next one.
func (m *Machine) tolerance() int64 {
	if m.failoverAfter == 0 {
		return 0
	}
	return m.failoverAfter + 2*m.prof.interval
}

// failed reports whether p is gone, and a pause no longer explains that. The time counts from the
// majority's suspicion, because this node may have lost contact with p long before.
func (m *Machine) failed(now int64, p *peer) bool {
	if !m.gone(p) {
		p.goneSince = 0
		return false
	}
	if p.goneSince == 0 {
		p.goneSince = now
	}
	if p.confirmed || p.flags&flagOrphan != 0 {
		return true
	}
	unnoticed := p.detect
	if !p.suspect { // It has resigned at the end of a lease, which is at least half as long.
		unnoticed /= 2
	}
	return m.reached(now, p.goneSince-unnoticed+m.tolerance())
}

// toleratedUntil returns until when the last holder of VIP i may only be pausing. It returns 0 if
// that is this node, or one that has reported its failure.
func (m *Machine) toleratedUntil(i int) int64 {
	seen := m.vips[i].seen
	if m.failoverAfter == 0 || seen.node == m.self || seen.at == 0 || seen == m.vips[i].withdrawn {
		return 0
	}
	if k := m.peerIndex(seen.node); k >= 0 {
		if p := m.peers[k]; p.ever && p.heard >= seen.at && p.hasLeft(i) {
			return 0
		}
	}
	return seen.at + m.tolerance()
}

// explainTolerance adds the rest of the wait for a silent holder of VIP i.
func (m *Machine) explainTolerance(l *text.Prose, now int64, i int) {
	seen := m.vips[i].seen
	if until := m.toleratedUntil(i); now < until && now-seen.at > m.prof.promise {
		l.Say("%s is silent; this node waits about %v more, because failover_after is %v",
			m.nameOf(seen.node), span(until-now), span(m.failoverAfter))
	}
}
