package lease

import (
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/text"
)

// explain says in a few lines why VIP i is held here or is not.
func (m *Machine) explain(now int64, i int) []string {
	var l text.Prose
	m.explainTo(&l, now, i)
	return l.Strings()
}

func (m *Machine) explainTo(l *text.Prose, now int64, i int) {
	v := m.vips[i]
	why := m.refusal(now, i)
	switch {
	case v.held && v.standsBy():
		l.Say("this node has had the lease at epoch %v for %v, but not the address: the active router of the VRRP group has it", v.heldEpoch, span(now-v.heldSince))
	case v.suspended():
		l.Say("not answered for here, but its connections are kept: %s", m.text(v.lostWhy, i))
	case v.Alone():
		l.Say("active here for %v, now without quorum: no other node claims it", span(now-v.heldSince))
	case v.held:
		l.Say("active here at epoch %v for %v; the lease expires in %v unless it is renewed", v.heldEpoch, span(now-v.heldSince), span(m.LeaseEnd(i)-now))
	case v.onLink:
		l.Say("being removed from the interface: %s", m.text(v.lostWhy, i))
	case why != mayAsk:
		l.Say("not active here: %s", m.text(why, i))
		if h := m.hindrance(now, i); (why == notPlaced || why == placedElsewhere || why == newerKnown) && h != mayAsk && !(m.lone.on && h == hearsNobody) {
			l.Say("this node could not take it now: %s", m.text(h, i))
		}
	case v.probeAt > now && v.probeN > 0:
		l.Say("checking by ARP that no other host uses the address: probe %d of %d is sent, no response so far", v.probeN, probeNum)
	case v.probeAt > now:
		l.Say("not active: another host answers for the address; the next check follows in %v", span(v.probeAt-now))
	default:
		l.Say("asking the voters for the lease at epoch %v", v.placed.Epoch)
	}
	if v.yielding {
		l.Say("active here until %s takes over: a switchover is in progress", m.nameOf(v.knownNode))
	}
	if v.park.until > now {
		l.Say("connections established here are served for another %v at most", span(v.park.until-now))
	}
	if v.lostWhy != mayAsk && v.lostWhy != why && !v.held {
		l.Say("last lost because %s", m.text(v.lostWhy, i))
	}
	if v.known != (model.Epoch{}) {
		l.Say("latest assignment: %s, epoch %v", m.nameOf(v.knownNode), v.known)
	}
	if v.promUntil > now {
		l.Say("this node has promised it to %s (epoch %v) for another %v", m.nameOf(v.promised), v.promEpoch, span(v.promUntil-now))
	}
	if v.want {
		m.explainGrants(l, now, i)
	}
	m.explainTolerance(l, now, i)
	m.explainCandidate(l, now, i)
	for _, p := range m.peers {
		if p.ever && !p.suspect && p.claims[i].flags&entryHeld != 0 {
			l.Say("%s reports that it holds the vip (epoch %v)", p.name, p.claims[i].epoch)
		}
	}
	for _, a := range v.added {
		l.Say("%v is new, and is not used until no other host answers for it", a.addr)
	}
	for _, f := range v.conflicts {
		l.Say("%v was used by MAC %v, %d times, last %v ago", f.addr, net.HardwareAddr(f.mac[:]), f.count, span(now-f.at))
	}
}

// explainGrants says who has granted VIP i, which this node asks for.
func (m *Machine) explainGrants(l *text.Prose, now int64, i int) {
	v := m.vips[i]
	n := 0
	line := func(name string, share lease) {
		if share.epoch == v.placed.Epoch && share.until > now {
			n++
			l.Say("granted by %s for another %v", name, span(share.until-now))
		} else {
			l.Say("not granted by %s", name)
		}
	}
	if m.selfVoter {
		line(m.name, v.own)
	}
	for _, p := range m.peers {
		if p.voter {
			line(p.name, p.leases[i])
		}
	}
	l.Say("%d grants, %d needed", n, m.quorum())
}

// text is a refusal in words, for VIP i as it is now.
func (m *Machine) text(r refusal, i int) string {
	v := m.vips[i]
	switch r {
	case notPlaced:
		return "it is not assigned to any node yet"
	case placedElsewhere:
		return fmt.Sprintf("it is assigned to %s", m.nameOf(v.knownNode))
	case newerKnown:
		return fmt.Sprintf("there is a newer assignment: epoch %v on %s (this node's agent has applied epoch %v)", v.known, m.nameOf(v.knownNode), v.placed.Epoch)
	case isWitness:
		return "this node is a witness: it votes and never holds a VIP"
	case agentGone:
		if !m.agentAlive && m.unfitWhy != "" {
			return m.unfitWhy
		}
		return "the agent is not running"
	case notFit:
		if m.unfitWhy != "" {
			return "this node is unhealthy: " + m.unfitWhy
		}
		return "this node was unhealthy"
	case keepsSilent:
		return "the guard has just started and waits one second, until the leases granted by the previous guard have expired"
	case leftBehind:
		return fmt.Sprintf("%s reports that the cluster was recovered without this node (generation %d)", m.former.heard.By, m.former.heard.Generation)
	case linkDown:
		if v.noLink != "" {
			return v.noLink
		}
		return "its interface is missing or down"
	case notTaken:
		return "the kernel refused the address: " + v.refused
	case outranked, contested:
		return "another host answers for it, and this node has no quorum"
	case passedOn:
		return "another node without quorum has a newer configuration"
	case unbacked:
		return "neither the other node nor the tie-breaker responded"
	case hearsNobody:
		return "no heartbeats from a majority of voters"
	case leaseOver:
		return "the lease expired: no heartbeats from a majority of voters"
	case placedAgain:
		return "the lease expired during a reverted switchover"
	case grantsOver:
		return "the lease expired: no majority of voters granted it in time"
	}
	return "there is no obstacle"
}

func (m *Machine) nameOf(id model.NodeID) string {
	if id == m.self {
		return m.name
	}
	if i := m.peerIndex(id); i >= 0 {
		return m.peers[i].name
	}
	return "an unknown node"
}

// span is a duration as a person reads it.
func span(d int64) time.Duration {
	t := time.Duration(d)
	switch {
	case t > 10*time.Second:
		return t.Round(time.Second)
	case t > time.Second:
		return t.Round(10 * time.Millisecond)
	}
	return t.Round(time.Millisecond)
}

var profileNames = [...]string{"", fast.name, safe.name, far.name, relaxedName}

func profileCode(name string) uint8 {
	for i, n := range profileNames {
		if n == name {
			return uint8(i)
		}
	}
	return 0
}

// ownerOf is the peer that holds, or would hold, addresses under a MAC; nil: none.
func (m *Machine) ownerOf(mac [6]byte) *peer {
	shared := isVirtualMAC(mac) && slices.ContainsFunc(m.vips, func(v *VIP) bool { return v.virtualMAC == mac })
	for _, p := range m.peers {
		if shared && !p.witness || p.mac == mac || slices.ContainsFunc(p.claims, func(c claim) bool { return c.mac == mac }) {
			return p
		}
	}
	return nil
}

func (p profile) describe() string {
	return fmt.Sprintf("%s: %v x %.4g, lease %v", p.name, time.Duration(p.interval), float64(p.promise)/float64(p.interval), time.Duration(p.lease).Round(time.Millisecond))
}
