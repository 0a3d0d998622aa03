package lease

import "slices"

// This file prepares a renewal, in which a guard replaces its program by exec. To the peers that is
// one pause of a guard that has announced to be late. snapshot.go has what the next guard gets.

const (
	// renewalLateness is what a guard reports before its renewal. It makes the peers of any version
	// use promises of maxPromise, and leases of about 700 ms.
	renewalLateness = 280 * ms

	// renewalNotice lets several long leases be granted first, so that one may be lost.
	renewalNotice = 300 * ms

	// renewalRoom is how long the gates of held VIPs must stay open at the moment of the exec.
	renewalRoom = 400 * ms
)

// renewal is the machine's part in a renewal. The zero value means that there is none.
type renewal struct {
	announced int64 // The peers have been told renewalLateness since then; 0: they are not.
	resuming  bool  // The machine is being restored, and decides nothing.

	// longUntil keeps the longest profile in the next machine until the inherited leases have ended,
	// because the rules of a pair take the profile's lease for that of the last grant.
	longUntil int64
}

func (r *renewal) needsLongLeases(now int64) bool { return r.announced != 0 || now < r.longUntil }

// lateness returns the least lateness that heartbeats report.
func (r *renewal) lateness() int64 {
	if r.announced == 0 {
		return 0
	}
	return renewalLateness
}

// RenewalObstacle returns why this guard cannot be renewed now, or "". A Snapshot describes only a
// cluster at rest, so anything that is under way is an obstacle. Asking changes nothing.
func (m *Machine) RenewalObstacle(now int64) string {
	switch {
	case !m.configured, m.silent(now), now < m.listenTo:
		return "it has just started"
	case m.superseded(), now < m.removal.until:
		return "the members of the cluster are changing"
	}
	for _, p := range m.peers {
		if why := p.renewalObstacle(); why != "" {
			return why
		}
	}
	for _, v := range m.vips {
		if why := v.renewalObstacle(); why != "" {
			return "VIP " + v.Name + " " + why
		}
	}
	return ""
}

func (p *peer) renewalObstacle() string {
	drains := func(c claim) bool { return c.flags&entryParked != 0 || c.grace.retained }
	switch {
	case !p.present():
		return "the heartbeats of " + p.name + " do not arrive"
	case len(p.suspects) > 0, p.flags&flagAlone != 0:
		return p.name + " does not receive the heartbeats of all nodes"
	case p.flags&flagSilent != 0:
		return "the guard of " + p.name + " has just started"
	case slices.ContainsFunc(p.claims, drains):
		return p.name + " is still draining the connections of a moved VIP"
	}
	return ""
}

func (v *VIP) renewalObstacle() string {
	logged := v.known == v.committed && v.knownNode == v.committedNode
	settled := v.want == v.held && v.onLink == v.held && (!v.held || v.heldEpoch == v.known)
	switch {
	case v.routing.in:
		return "is in a VRRP group"
	case v.Parked(), v.retained:
		return "has moved, and this node is still draining its connections"
	case len(v.added) > 0, v.disputed():
		return "has an address that is not known to be free"
	case v.brokenTo != 0:
		return "could not be added to its interface"
	case !logged, !settled, v.yielding, v.tenure.role != roleNone:
		return "is moving"
	}
	return ""
}

// AnnounceRenewal has this guard and its peers use their longest leases. The peers keep them for
// calmTime, so the caller first makes sure that there is no obstacle.
func (m *Machine) AnnounceRenewal(now int64) {
	m.renewal.announced, m.chatty = now, true
	m.step(now)
}

// CancelRenewal ends the announcement.
func (m *Machine) CancelRenewal() { m.renewal.announced = 0 }

// ReadyForRenewal reports whether a pause that begins now would cost no lease and raise no
// suspicion, and whether a Snapshot would be complete.
func (m *Machine) ReadyForRenewal(now int64) bool {
	if at := m.renewal.announced; at == 0 || now-at < renewalNotice || m.gateTo != 0 {
		return false
	}
	if m.RenewalObstacle(now) != "" {
		return false
	}
	for _, p := range m.peers {
		// A peer's own leases depend only on voters, and it follows only their lateness.
		waitsForUs := p.told == maxPromise && (!m.selfVoter || p.detect == maxPromise)
		if !waitsForUs || now > p.due() {
			return false
		}
	}
	closesSoon := func(v *VIP) bool { return v.held && v.gateCloses < now+renewalRoom }
	return !slices.ContainsFunc(m.vips, closesSoon)
}
