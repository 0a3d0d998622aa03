package lease

// Facts of this host, as the process around a machine finds them. Each may change what the machine decides, at once.

// Local takes the facts about our own agent: whether it lives, and whether the node may hold.
func (m *Machine) Local(now int64, alive, fit bool, why string) {
	if alive == m.agentAlive && fit == m.fit && why == m.unfitWhy {
		return
	}
	m.chatty = m.chatty || alive != m.agentAlive || fit != m.fit
	m.agentAlive, m.fit, m.unfitWhy = alive, fit, why
	if m.hadAgent = m.hadAgent || alive; !alive {
		m.deathNotices = [...]int64{now + 2*ms, now + 5*ms}
	}
	m.report()
	m.step(now)
}

// Link says whether a VIP's interface exists and is up, and if not, why.
func (m *Machine) Link(now int64, i int, up bool, why string) {
	v := m.vips[i]
	if v.looked && v.linkUp == up && v.noLink == why {
		return
	}
	v.looked = true
	if m.report(); v.linkUp != up {
		m.chatty = true // whoever places VIPs must know
	}
	v.linkUp, v.noLink, v.brokenTo, v.brokenFor = up, why, 0, 0
	m.step(now)
}

// Broken says that the kernel did not take an address of a VIP: the VIP is for another node, and this one tries again later.
func (m *Machine) Broken(now int64, i int, why string) {
	v := m.vips[i]
	if v.brokenFor == 0 || now-v.retried > v.brokenFor { // it has worked meanwhile
		v.brokenFor = putRetry
	} else {
		v.brokenFor = min(2*v.brokenFor, putRetryMost)
	}
	v.brokenTo, v.retried, v.refused = now+v.brokenFor, now+v.brokenFor, why
	m.chatty = true
	m.report()
	m.step(now)
}

// Gated says that the gate for what is new was made, or can't be. Who waited for that asks anew: what was granted meanwhile is old.
func (m *Machine) Gated() {
	if m.gateTo > 0 {
		m.gateTo, m.chatty = 0, true
	}
}

// Removed says that ActDel was done: from here on the peers may hear that the VIP is free.
func (m *Machine) Removed(now int64, i int) {
	v := m.vips[i]
	v.onLink, v.leftAlone = false, false
	m.chatty = true
	m.step(now)
}

// Woke says how late the caller came back from waiting.
// Later than the longest promise is no lateness but a stop, which no profile can cover and the lease answers for.
func (m *Machine) Woke(now, late int64) {
	if late < maxPromise {
		m.late.add(now, max(late, 0))
	}
}

// Lost says that somebody took a held address off the link. False: that happened too often to put it back once more.
func (m *Machine) Lost(now int64, i int) bool {
	v := m.vips[i]
	if now-v.lostSince > mendWindow {
		v.lostSince, v.lostN = now, 0
	}
	if v.lostN++; v.lostN > mendMax {
		return false
	}
	if v.held && m.LeaseEnd(i) > now {
		v.refreshAt = now
		v.announcer.restart(now)
		m.step(now)
	}
	return true
}
