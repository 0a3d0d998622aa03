package lease

import (
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// This file is a move from a holder that is well, as its guard sees it.
//
// The holder yields: it goes on answering, on the grants that it has, until the node that the VIP moves to asks for it, which that
// one does when it is ready to hand on what is not its own (package handover, in its agent); or until those grants run out, which
// takes no longer than a lease. Then the addresses go from the link to the loopback: nobody hears of them any more, but what
// arrives for them is served. The VIP is parked. It stays so until the agent says that nothing is left, or until the time is over.
//
// A holder that is unfit or whose agent has died parks as well, for a moment: so that the resets of its connections can leave.

// parking is a VIP's time on the loopback.
type parking struct {
	until     int64 // 0: it is not parked
	since     int64
	refreshAt int64
	epoch     model.Epoch // at which it was held
	planned   bool
	guessed   bool // our agent has not said yet for how long

	afterFailover bool // It drains as if planned, see grace.go.
}

const (
	parkGuess = 24 * int64(time.Hour) // for a move of which only a peer has told us: our agent's disk may hang, and its clients are served
	parkReset = int64(time.Second)    // for resets to leave

	// parkOpen stands for no deadline, as in a move that no operator has asked for.
	parkOpen = 20 * 365 * 24 * int64(time.Hour)
)

// yields is whether a held VIP is kept although it is placed elsewhere.
func (m *Machine) yields(now int64, i int, why refusal) bool {
	v := m.vips[i]
	if !v.held || v.Alone() || !v.planned || v.knownNode == m.self || (why != placedElsewhere && why != newerKnown) {
		return false
	}
	if !m.agentAlive || !m.fit || !v.linkUp {
		return false
	}
	j := m.peerIndex(v.knownNode)
	if j < 0 || m.peers[j].confirmed {
		return false
	}
	if c := &m.peers[j].claims[i]; c.flags&entryWant != 0 && c.epoch == v.known {
		return false
	}
	return m.LeaseEnd(i) > now
}

// parkFor parks a VIP that is dropped for that reason, if there is something to be served or said after it. The caller removes the
// addresses from the link after that.
func (m *Machine) parkFor(now int64, i int, why refusal) {
	v := m.vips[i]
	if v.standsBy() {
		return
	}
	p := parking{since: now, refreshAt: now + refreshEvery, epoch: v.heldEpoch}
	moved := why == placedElsewhere || why == newerKnown || why == placedAgain
	switch {
	case moved && v.planned && m.agentAlive:
		p.planned, p.guessed, p.until = true, true, now+parkGuess
		p.told(now, v.placed)
	case why == passedOn:
		p.planned, p.until = true, now+parkGuess
	case why == linkDown && v.Yielded:
		p.planned, p.afterFailover, p.until = true, true, now+parkOpen
	case v.Grace > 0 && m.mayBePause(v, why):
		v.retained = true
		m.settleConnections(now, i)
		return
	case why == agentGone, why == notFit:
		p.until = now + parkReset
	default:
		return
	}
	v.park = p
	m.do(ActPark, i)
}

// told takes the word of our agent for how long a move may take.
func (p *parking) told(now int64, pl model.Placement) {
	if p.until > 0 && p.guessed && pl.Drain > 0 && pl.Epoch.Compare(p.epoch) > 0 {
		p.guessed, p.until = false, max(p.since+int64(pl.Drain), now+1)
	}
}

// parked does what is due for a parked VIP.
func (m *Machine) parked(now int64, i int) {
	p := &m.vips[i].park
	if p.until == 0 {
		return
	}
	if p.planned && m.deserted { // and with the agent went everything that was served
		p.planned, p.until = false, min(p.until, now+parkReset)
		m.chatty = true
		m.report()
	}
	switch {
	case now >= p.until:
		m.Unpark(i)
	case now >= p.refreshAt:
		p.refreshAt = now + refreshEvery
		m.do(ActPark, i)
	}
}

// Unpark ends a parking, if there is one.
func (m *Machine) Unpark(i int) {
	v := m.vips[i]
	if v.park.until == 0 {
		return
	}
	v.park = parking{}
	m.do(ActUnpark, i)
	m.chatty = true
	m.report()
}

// Drained says that nothing is left of what was established when the VIP was held at that epoch.
func (m *Machine) Drained(now int64, i int, e model.Epoch) {
	if p := &m.vips[i].park; p.until > 0 && p.epoch == e {
		m.Unpark(i)
		m.step(now)
	}
}
