package lease

import (
	"time"
)

// Tick does what is due.
func (m *Machine) Tick(now int64) { m.step(now) }

// Together takes the facts that report sets, and then decides once. A decision after each of them
// would look at every VIP, and send heartbeats, once for each VIP.
func (m *Machine) Together(now int64, report func()) {
	m.together = true
	report()
	m.together = false
	m.step(now)
}

// step is the one place where the machine decides. Every input ends here.
func (m *Machine) step(now int64) {
	if !m.configured || m.together || m.renewal.resuming {
		return
	}
	m.chooseRules()
	m.retune(now)
	m.detect(now)
	m.observe(now)
	m.watchHolders(now)
	m.followJudges(now)
	m.followSegments(now)
	m.expireHealth(now)
	if now >= m.gateTo {
		m.gateTo = 0
	}
	for i, v := range m.vips {
		if v.brokenTo > 0 && now >= v.brokenTo {
			v.brokenTo, m.chatty = 0, true
		}
		m.probeAdded(now, i)
		m.endDisputes(now, i)
		m.decide(now, i)
	}
	m.speak(now)
	for i := range m.vips {
		m.decide(now, i) // a lone voter grants itself while it speaks
		m.awaitPeers(now, i)
	}
	m.owed(now)
	m.askJudges(now)
	m.sendBids(now)
	m.sendHello(now)
}

// Next is when tick has something to do.
func (m *Machine) Next() int64 {
	if !m.configured {
		return m.start + int64(time.Hour)
	}
	if m.chatty {
		return 0
	}
	t := m.nextBeat
	at := func(x int64) {
		if x > 0 && x < t {
			t = x
		}
	}
	for _, g := range m.deathNotices {
		at(g)
	}
	at(m.gateTo)
	at(m.lone.wake)
	for _, p := range m.peers {
		if !p.suspect {
			at(p.heard + p.detect + 1)
		}
		for k := range m.ways(p) {
			if w := &p.links[k]; w.up {
				at(w.heard + linkSilent + 1)
			}
		}
	}
	for i, v := range m.vips {
		if v.held && !v.suspended() {
			at(m.LeaseEnd(i))
			// The address is renewed with the first heartbeat after refreshAt.
			at(v.announcer.due)
			at(v.gateAt)
		} else if v.want && v.probeN > 0 {
			at(v.probeAt)
		}
		if v.want && v.promised != m.self {
			at(v.promUntil)
		}
		at(v.candidacy.due)
		at(v.park.until)
		at(v.park.refreshAt)
		at(v.brokenTo)
		if m.owes(i) {
			at(max(v.promUntil, m.vocal()))
		}
	}
	return t
}
