package lease

import (
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// This file is the wait for a holder's objection, before a node answers without a majority.
//
// Only a signed bid or heartbeat is an objection. Switches and firewalls answer ARP for dead hosts,
// so a reply to a probe merely prolongs the wait, and only where bids are not known to pass.

const (
	// The wait is shortWindow between two members that know each other, otherwise longWindow.
	shortWindow, longWindow = 80 * ms, 200 * ms

	// replyPatience is the longest delay that replies cause. Probes are repeated every probeAgain.
	replyPatience, probeAgain = int64(time.Second), 450 * ms

	// defenderPatience outlasts the pause between the announcements of a holder that lives.
	defenderPatience = announceEvery + int64(5*time.Second)

	// proofFresh is for how long an answer of a judge shows that a bid can reach the segment.
	proofFresh = 55 * ms
)

// inquiry is the wait of a candidate or of a suspended holder. A better bid resets it to zero.
type inquiry struct {
	// The window runs from opened on. The guard has been listening from then until checked without
	// a pause, so an objection would have arrived. Both are 0 before the window.
	opened, checked int64

	probed, replied int64 // The last probe and the last reply to one.

	// unjudged lets a suspended holder resume without a judge, whose silence would be nothing new.
	unjudged bool
}

// window is for how long no holder of VIP i must object. With a pair's tie-break it outlasts the
// last answer that the other member can have got.
func (m *Machine) window(i int) int64 {
	switch {
	case !m.acquainted():
		return longWindow
	case m.lone.strict() && !(m.peers[0].present() && m.peers[0].hasLeft(i)):
		return max(tieLife, m.peers[0].detect) + tieMargin
	}
	return shortWindow
}

// inquire waits for an objection until due at least, and reports whether this node may now answer
// for VIP i.
func (m *Machine) inquire(now int64, i int, due int64) bool {
	v := m.vips[i]
	q, window := &v.tenure.inquiry, m.window(i)
	if !m.reached(now, due-window) {
		q.opened = 0
		return false
	}
	proof := answer{now, now}
	if !q.unjudged {
		proof = m.proof(now, v)
	}
	paused := now-q.checked > max(window, m.prof.promise)
	// An answer that was long under way shows only that the path worked when it was requested.
	stale := m.lone.strict() && now-proof.asked > window
	if paused || stale {
		q.opened = 0
	}
	q.checked = now
	if q.opened == 0 && now-proof.heard <= proofFresh && !stale {
		q.opened, q.probed = now, 0
	}
	// A node that is cut off gets no replies either, so the proof must be as new as the last probe.
	proven := q.opened != 0 && proof.heard >= max(q.opened, q.probed)
	if m.lone.strict() {
		proven = proven && proof.asked+m.lone.judges.life >= now+m.prof.gate
	}
	if !proven || m.lone.strict() {
		m.lone.judges.needed = true
	}
	if q.opened == 0 || m.heldUp(now, i, window) {
		return false
	}
	return m.reached(now, max(due, q.opened+window)) && proven
}

// heldUp probes for VIP i where that is needed, and reports whether replies still prolong the wait.
func (m *Machine) heldUp(now int64, i int, window int64) bool {
	v := m.vips[i]
	q := &v.tenure.inquiry
	patience, quiet := q.opened+replyPatience, probeAgain+window
	switch {
	case v.unclaimed():
		patience, quiet = forever, quiet+probeAgain // One lost reply must not end a long wait.
	case v.defenderAt != 0 && now < v.defenderAt+defenderPatience:
		patience, quiet = v.defenderAt+defenderPatience, quiet+probeAgain
	case m.bidsPass(v):
		return false
	}
	answered := q.replied >= q.opened && !m.reached(now, min(patience, q.replied+quiet))
	if q.probed == 0 || answered && m.reached(now, q.probed+probeAgain) {
		q.probed = now
		m.sendProbe(now, i)
	}
	return answered
}

// unclaimed reports whether no node of the cluster has ever held v. A host that answers for it then
// has the older right.
func (v *VIP) unclaimed() bool { return v.first && !v.claimed }

// noteFirst takes Placement.First from a placement of the agent. The leader records a claim without
// changing the node. A log below the level of 0.9.0 also drops the flag in a failover, which shows
// nothing about the address.
func (v *VIP) noteFirst(p model.Placement) {
	if p.First || p.Node == v.logged.Node && v.logged.First {
		v.first = p.First
	}
	v.logged = p
}
