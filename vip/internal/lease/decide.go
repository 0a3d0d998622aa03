package lease

// decide moves one VIP: want it or not, hold it or not, and what a holder has to do now.
func (m *Machine) decide(now int64, i int) {
	v := m.vips[i]
	m.legitimize(now, i)
	m.succeed(now, i)
	why := m.refusal(now, i)
	if v.placed.Node != m.name || v.known != v.placed.Epoch {
		v.lapsed = false // somebody else's turn
	}
	m.parked(now, i)
	m.settleConnections(now, i)
	if v.yielding = m.yields(now, i, why); v.yielding {
		v.want = false // nothing more is asked for; what was granted is used up
		m.keep(now, i)
		return
	}
	if want := why == mayAsk; want && !v.want {
		v.want, v.wantSends, v.released = true, m.sends, false
		m.chatty = true
	}
	if v.held && !v.Alone() && v.want && v.heldEpoch != v.placed.Epoch && m.leaseAt(i, v.placed.Epoch) > now {
		v.heldEpoch = v.placed.Epoch
		m.report()
	}
	if v.held {
		m.review(now, i, why)
	}
	if v.want && why != mayAsk {
		m.giveBack(i)
	}
	if !v.want && v.quiet(now) && v.promised == m.self {
		v.promised, v.promUntil = 0, 0 // our own promise to ourselves
	}
	// With less than a gate left the kernel would swallow the announcement.
	if v.want && !v.held && !v.onLink && m.gateTo == 0 && m.LeaseEnd(i) >= now+m.prof.gate && !m.defers(now, i) {
		m.claim(now, i)
	}
	if !v.held {
		m.contend(now, i)
	}
	if v.held && !v.suspended() {
		m.keep(now, i)
	}
}

// review decides whether VIP i, which is held, stays so. why is its refusal.
func (m *Machine) review(now int64, i int, why refusal) {
	v := m.vips[i]
	lapsed := m.LeaseEnd(i) <= now
	switch {
	case v.Alone():
		m.holdAlone(now, i)
	case why != mayAsk && why != hearsNobody:
		m.drop(now, i, why)
	case m.continuesAlone(now, i, why):
	case why == hearsNobody:
		m.lose(now, i, why)
	case lapsed && v.heldEpoch != v.placed.Epoch: // It has not asked in time, which is no failure.
		m.drop(now, i, placedAgain)
	case lapsed:
		if m.hearsMajority(v) {
			m.lose(now, i, grantsOver)
		} else {
			m.lose(now, i, leaseOver)
		}
		v.lapsed, v.lapsedAt = !m.lone.two, now // The other of two members needs this one's grant.
	}
}

// refusal is why this node must not ask for a VIP.
type refusal uint8

const (
	mayAsk refusal = iota
	notPlaced
	placedElsewhere
	newerKnown
	isWitness
	agentGone
	notFit
	keepsSilent
	linkDown
	notTaken
	hearsNobody
	leftBehind
	leaseOver // only as the reason of a loss
	grantsOver
	placedAgain
	outranked
	contested
	passedOn
	unbacked
)

func (m *Machine) refusal(now int64, i int) refusal {
	v := m.vips[i]
	switch {
	case m.superseded():
		return leftBehind
	case v.placed.Node == "":
		return notPlaced
	case v.placed.Node != m.name:
		return placedElsewhere
	case v.known != v.placed.Epoch:
		return newerKnown
	case v.knownNode != m.self: // Another node has taken the same epoch and comes first.
		return newerKnown
	}
	return m.hindrance(now, i)
}

// hindrance is why this node could not ask for a VIP, wherever that is placed.
func (m *Machine) hindrance(now int64, i int) refusal {
	v := m.vips[i]
	switch {
	case m.witness:
		return isWitness
	case !m.agentAlive:
		return agentGone
	case !m.fit:
		return notFit
	case m.silent(now), now < m.listenTo:
		return keepsSilent
	case !v.linkUp:
		return linkDown
	case now < v.brokenTo:
		return notTaken
	case !m.hearsMajority(v):
		return hearsNobody
	}
	return mayAsk
}

// drop takes a held VIP off the link. The caller executes ActDel before anything that was asked for later, and says removed.
func (m *Machine) drop(now int64, i int, why refusal) {
	v := m.vips[i]
	v.held, v.yielding, v.lostWhy = false, false, why
	v.leftAlone = v.Alone()
	m.setRole(now, v, roleNone)
	v.refreshAt, v.gateAt, v.gateEnd = 0, 0, 0
	m.giveBack(i)
	if why == agentGone || why == notFit {
		m.warn()
	}
	m.parkFor(now, i, why)
	m.endRouting(now, v, why)
	m.do(ActDel, i)
	m.report()
}

// warn tells the peers of this node's health before the kernel is asked for anything: they can elect and place meanwhile. That an
// address is free they hear when it is off the link, as ever.
func (m *Machine) warn() {
	for _, a := range m.out {
		if a.Kind == ActSend && !a.ans {
			return
		}
	}
	for i := range m.peers {
		m.out = append(m.out, Action{Kind: ActSend, Peer: i})
	}
}

// giveBack ends the wanting, and with it every grant we have.
func (m *Machine) giveBack(i int) {
	v := m.vips[i]
	v.want, v.released, v.tenure.deferred = false, true, 0
	v.probeN, v.probeAt = 0, 0
	v.own = lease{}
	for _, p := range m.peers {
		p.leases[i] = lease{}
	}
	m.chatty = true
}

// claim goes the last steps from a lease to an address.
func (m *Machine) claim(now int64, i int) {
	v := m.vips[i]
	if v.unclaimed() && !(v.probed && v.probeEpoch == v.placed.Epoch) && !m.probe(now, i) {
		return
	}
	if !v.unclaimed() && v.recheckAt == 0 {
		m.sendProbe(now, i) // one, without waiting; an answer is a conflict to defend against
	}
	m.setRole(now, v, roleNone)
	m.assert(now, v)
	m.hold(now, i)
}

// hold puts VIP i on the link.
func (m *Machine) hold(now int64, i int) {
	v := m.vips[i]
	v.held, v.onLink, v.lapsed, v.released = true, true, false, false
	v.heldSince, v.heldEpoch, v.lostWhy = now, v.placed.Epoch, mayAsk
	v.routing.passing = 0
	v.refreshAt = now + refreshEvery
	v.claimed, v.defenderAt = true, 0
	v.announcer.begin(now)
	m.do(ActAdd, i)
	m.Unpark(i)
	v.retained = false
	m.chatty = true
	m.report()
}

// probe asks in full who has the addresses, RFC 5227 section 2.1.1, and is true once nobody has answered.
func (m *Machine) probe(now int64, i int) bool {
	v := m.vips[i]
	if now < v.probeAt {
		return false
	}
	if v.probeN < probeNum {
		v.probed = false
		m.sendProbe(now, i)
		v.probeN++
		v.probeAt = now + probeInterval
		if v.probeN == probeNum {
			v.probeAt = now + probeWait
		}
		return false
	}
	v.probed, v.probeEpoch = true, v.placed.Epoch
	return true
}

// keep does what is due for a held VIP. Its lease was found valid in this very step.
func (m *Machine) keep(now int64, i int) {
	v := m.vips[i]
	// The gate is opened with each renewal, which wakes us anyway. Without one, it is opened again
	// before it closes, up to the last moment that the lease allows. That last opening is a short
	// one, so that it is due after the next renewal, and normally costs no wake-up.
	end := m.LeaseEnd(i)
	life, last := m.Opening(end-now), end-m.prof.gate/2-gateSlack
	switch {
	case life == 0:
		v.gateAt = 0
	case end-v.gateEnd >= m.prof.interval/2 || (v.gateAt > 0 && now >= v.gateAt):
		m.do(ActGate, i)
		v.gateCloses = now + life
		if v.gateEnd, v.gateAt = end, min(last, v.gateCloses-gateSlack); now >= last {
			v.gateAt = 0
		}
	}
	if now >= v.refreshAt {
		v.refreshAt = now + refreshEvery
		m.do(ActRefresh, i)
	}
	m.announce(now, i)
}
