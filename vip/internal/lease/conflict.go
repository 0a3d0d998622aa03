package lease

import (
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// This file handles the unsigned frames that name another owner of an address.

const (
	// A node that has held a VIP for less than newcomerFor is the later of two takers.
	newcomerFor = int64(900 * time.Millisecond)

	// An older holder bears another's announcements for conflictTurn, and the placed node for longer,
	// so that only one gives way. A pause of conflictPause ends a conflict.
	conflictTurn, conflictPause = frameWindow / 2, 2 * frameWindow
)

// Foreign takes another host's claim of an address of VIP i. It reports whether that is a new
// conflict.
func (m *Machine) Foreign(now int64, i int, c model.Claim) (more bool) {
	v := m.vips[i]
	if v.Withholds(c.Addr) {
		return m.answered(now, i, c)
	}
	if v.unclaimed() && v.Probing() { // Without a majority, the inquiry does the waiting.
		m.contested(now, i, c)
		return m.noteConflict(now, v, c.Addr, c.MAC)
	}
	probing := v.probeN > 0 && !v.probed
	if m.contested(now, i, c) || v.suspended() || !v.held && !probing {
		return false
	}
	more = m.noteConflict(now, v, c.Addr, c.MAC)
	switch {
	case probing:
		v.probeN, v.probeAt = 0, now+probeRetry
		m.report()
	case now-v.announcer.sent[0] < defendEvery && !c.Announced:
		// It replies to this node's own frame, and would reply to a defence too.
	case now-v.defendedAt >= defendEvery:
		v.defendedAt = now
		m.defend(now, v)
		m.step(now)
	}
	return more
}

// defend announces v again. A lone holder waits a moment, because the other host's bid follows its
// announcement, and may be the better one.
func (m *Machine) defend(now int64, v *VIP) {
	if v.Alone() {
		now += retryEvery
	}
	v.announcer.restart(now)
}

// noteConflict counts a claim for the report, and reports whether the list has grown.
func (m *Machine) noteConflict(now int64, v *VIP, addr netip.Addr, mac [6]byte) bool {
	before := len(v.conflicts)
	j := slices.IndexFunc(v.conflicts, func(f foreign) bool { return f.addr == addr && f.mac == mac })
	if j < 0 {
		if len(v.conflicts) == maxConflicts {
			v.conflicts = slices.Delete(v.conflicts, 0, 1)
		}
		v.conflicts = append(v.conflicts, foreign{addr: addr, mac: mac, yielded: v.yieldsTo(addr)})
		j = len(v.conflicts) - 1
		m.report()
	}
	v.conflicts[j].at, v.conflicts[j].count = now, v.conflicts[j].count+1
	return len(v.conflicts) > before
}

// contested applies a claim to a node without a majority, and reports whether that has given way.
// It gives way only to the announcements of what may be a member whose bids do not arrive: an older
// guard, one with other keys, or one behind a filter.
func (m *Machine) contested(now int64, i int, c model.Claim) bool {
	v := m.vips[i]
	t := &v.tenure
	holderBids := now < t.rival.until && t.rival.role >= roleLone
	counts := c.Announced && !holderBids && m.mayBeMember(c.MAC)
	t.inquiry.replied = now
	switch {
	case !counts:
	case t.role == roleCandidate && v.defenderAt != 0:
		v.defenderAt = now
	case t.role == roleSuspended, t.role == roleLone && m.outlasted(now, v):
		m.drop(now, i, contested)
		v.defenderAt = now
		return true
	}
	return false
}

// mayBeMember reports whether mac is a peer's, or the MAC of some peer is unknown.
func (m *Machine) mayBeMember(mac [6]byte) bool {
	return m.ownerOf(mac) != nil || slices.ContainsFunc(m.peers, func(p *peer) bool { return !p.ever })
}

// outlasted counts an announcement against a lone holder, and reports whether it has to give way.
// The first ones never decide, because a bid may be on its way.
func (m *Machine) outlasted(now int64, v *VIP) bool {
	h := &v.tenure.holder
	if now-h.conflictLast > conflictPause {
		h.conflictFrom = now
	}
	h.conflictLast = now
	bears := conflictTurn
	switch {
	case h.conflictFrom-v.heldSince < newcomerFor:
		bears = bidEvery
	case v.knownNode == m.self:
		bears = 3 * conflictTurn
	}
	return now-h.conflictFrom > bears
}
