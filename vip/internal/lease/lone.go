package lease

import "github.com/skeinlb/skein/vip/internal/model"

// This file has the roles of a node without a majority. candidate.go and inquiry.go take a VIP,
// lone_holder.go keeps it, bid.go settles which of several nodes does so, and reunion.go ends that.

// role is what a node is for one VIP. In a bid, a higher role wins.
type role uint8

const (
	roleNone      role = iota
	roleCandidate      // It takes the VIP if no holder objects.
	roleSuspended      // Its lease has ended: the gate is closed, and the connections are kept.
	roleLone           // It answers without a majority.
	roleGranted        // It answers by a majority's grants. This role occurs only in bids.
)

const forever = int64(1<<63 - 1)

// lone is a machine's state for all VIPs.
type lone struct {
	// From the setup.
	model.WithoutMajority
	pair      bool // The operator has configured these two members as a pair.
	available bool // That pair has no tie-break.

	on  bool // The rules of this file apply.
	two bool // They do, and the cluster consists of two balancers.

	apartFrom int64 // Since then this node has had no majority; 0: it has one.
	wake      int64 // The next decision is due then; 0: none is.
	judges    judges
	bidAt     int64
}

// strict reports whether a holder needs answers of the tie-break for as long as it is alone.
func (l *lone) strict() bool { return l.two && l.pair && !l.available }

// plain reports whether silence alone decides: the cluster is two members without a tie-break.
func (l *lone) plain() bool { return l.two && !l.judges.pinged }

// tenure is the state of one VIP. A change of the role clears all of it but the rival.
type tenure struct {
	role  role
	since int64

	inquiry inquiry    // It is used by roleCandidate and roleSuspended.
	holder  loneHolder // It is used by roleLone.
	quietAt int64      // With roleSuspended, the gate is closed by then.

	rival    rival
	bidTo    int64 // Until then bids name the VIP although it has no role.
	deferred int64 // Since then a granted node has waited for a lone holder's step.
}

// suspended reports whether the VIP is on the link behind a gate that is not opened again.
func (v *VIP) suspended() bool { return v.tenure.role == roleSuspended }

// quiet reports whether the kernel has certainly stopped answering for the VIP. Only then may a
// promise to this node end early. A holder that hears nobody is suspended before its lease ends.
func (v *VIP) quiet(now int64) bool { return !v.onLink || v.suspended() && now >= v.tenure.quietAt }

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
	m.SetJudges(s.Judges())
}

func (m *Machine) twoBalancers() bool {
	return len(m.peers) == 1 && !m.witness && !m.peers[0].witness
}

// chooseRules decides whether VIPs are held without a majority, and who votes. Both of two members
// vote then, whichever has the log's vote, so that neither is a majority without the other.
func (m *Machine) chooseRules() {
	l := &m.lone
	on := l.Serve || l.pair
	if on != l.on {
		m.report()
	}
	l.on, l.two, l.wake = on, on && m.twoBalancers(), 0
	m.selfVoter = m.logVoter || l.two
	for _, p := range m.peers {
		p.voter = p.logVoter || l.two
	}
}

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
