package probe

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/node/internal/vipstate"
)

const (
	openEvery     = 3 * time.Second  // between the probes of an open port
	unprovenEvery = 15 * time.Second // of a port whose probes prove nothing
	standbyEvery  = 8 * time.Second  // of an open port at a VIP that another node holds

	// The cluster's port moves nothing, so it is probed seldom, except to confirm a failure.
	clusterEvery, clusterRetry = 12 * time.Second, 4 * time.Second

	// closedAfter is the number of failed rounds in a row. They outlast the 3 s in which a node
	// comes to suspect that its whole network is gone.
	closedAfter = 4

	// closedFor is how long a port at a VIP stays closed after the VIP has left, if it cannot be
	// probed. The VIP does not return meanwhile.
	closedFor = 90 * time.Second

	// maxProbes bounds a round. More ports take turns. Only one of them is UDP, because its answer is
	// an ICMP error.
	maxProbes = 32
)

// standing is what a node knows of one of its ports.
type standing string

const (
	unknown standing = ""
	open    standing = "open"   // Its last probe has passed.
	admits  standing = "admits" // Probes fail, but clients arrive.
)

// entry is a target with its results.
type entry struct {
	*target
	standing standing
	due      time.Time
	passed   bool // A probe has passed, here or on a peer, and no node has shown that it means nothing.
	failures int  // in a row, counted while passed is true
	failing  bool
	arrived  bool      // Clients have come between the last two failures.
	failed   time.Time // when a probe last did
	clients  uint64    // that its frontends had accepted when the probes began to fail
	probers  []string  // of the last failure
	openOn   []string  // the peers on which it was open then

	rests time.Time // Until then it is not probed on a standby.
}

func (e *entry) closed() bool { return e.failures >= closedAfter }

// ledger decides which ports are closed. It has no clock and does no I/O.
type ledger struct {
	entries []*entry
	byPort  map[port]*entry
	gentle  bool // Each round has one probe, and none at a VIP of another node. See limitsSources.
}

// follow replaces the targets, and keeps the results of those that stay.
func (l *ledger) follow(targets []*target) {
	was := l.byPort
	l.entries, l.byPort = nil, make(map[port]*entry, len(targets))
	for _, t := range targets {
		e := was[t.port]
		if e == nil || e.at != t.at {
			e = &entry{}
		}
		e.target = t
		l.entries, l.byPort[t.port] = append(l.entries, e), e
	}
}

// forget drops all results.
func (l *ledger) forget() {
	for _, e := range l.entries {
		*e = entry{target: e.target}
	}
}

// next returns when a probe is due, or latest if that is earlier.
func (l *ledger) next(latest time.Time) time.Time {
	for _, e := range l.entries {
		if e.due.Before(latest) {
			latest = e.due
		}
	}
	return latest
}

// request returns the probes that are due, the oldest first. A datagram would reach a program that
// has a socket at its address, so a UDP port is probed only if vacant reports that there is none.
func (l *ledger) request(now time.Time, vacant func(netip.AddrPort) bool, holds func(vip string) bool) (q request) {
	udp := false
	for _, e := range slices.SortedStableFunc(slices.Values(l.entries), func(a, b *entry) int { return a.due.Compare(b.due) }) {
		if e.due.After(now.Add(roundPause/2)) || len(q.Probes) == maxProbes || l.gentle && len(q.Probes) > 0 {
			break
		}
		var via netip.Addr
		if e.virtual && !holds(e.vips[0]) {
			if sibling := l.byPort[e.sibling]; l.gentle || !e.at.Is4() || sibling == nil || sibling.standing != open {
				e.skip(now)
				continue
			} else if via = sibling.at; now.Before(e.rests) {
				e.due = now.Add(openEvery)
				continue
			}
		}
		at := netip.AddrPortFrom(e.at, e.port.Number)
		if e.port.UDP && udp {
			continue
		}
		if e.port.UDP && !vacant(at) {
			*e = entry{target: e.target, due: now.Add(unprovenEvery)}
			continue
		}
		udp = udp || e.port.UDP
		q.Probes = append(q.Probes, probe{Port: e.port, At: at, Failed: e.failures == 1, Admits: e.standing == admits, Via: via})
	}
	return q
}

// skip records that a port at a VIP cannot be probed, because another node holds the VIP.
func (e *entry) skip(now time.Time) {
	if !e.closed() || now.Sub(e.failed) > closedFor {
		*e = entry{target: e.target, passed: e.passed, rests: e.rests}
	}
	e.due = now.Add(openEvery)
}

// record takes the answers of the peers to q. clients has the connections of each frontend.
func (l *ledger) record(now time.Time, q request, answers []answer, clients func() map[string]vipstate.Clients) {
	for i, p := range q.Probes {
		e := l.byPort[p.Port]
		passed, admitted := false, false
		var probers, openOn []string
		for _, a := range answers {
			r := a.Results[i]
			passed, admitted = passed || r.Passed, admitted || r.Own == admits
			if !r.Void {
				probers = append(probers, a.node)
			}
			if r.Own == open {
				openOn = append(openOn, a.node)
			}
		}
		switch {
		case passed:
			*e = entry{target: e.target, standing: open, passed: true, due: now.Add(openEvery)}
		case len(probers) == 0 && p.Via.IsValid():
			e.skip(now)
		case len(probers) == 0: // Nothing was tried, so what is known stays.
			e.due = now.Add(openEvery)
		default:
			slices.Sort(probers)
			slices.Sort(openOn)
			e.probers, e.openOn = probers, openOn
			e.fail(now, admitted, clients)
		}
		if e.cluster && e.failures > 0 && !e.closed() {
			e.due = now.Add(clusterRetry)
		} else if e.cluster {
			e.due = now.Add(clusterEvery)
		}
		if p.Via.IsValid() && (passed || len(probers) == 0) {
			e.rests = now.Add(standbyEvery)
		}
	}
}

// fail records a probe that has failed from every peer. admitted reports that clients reach a peer
// on which it fails too.
func (e *entry) fail(now time.Time, admitted bool, clients func() map[string]vipstate.Clients) {
	if e.standing != admits {
		var accepted uint64
		for _, name := range e.frontends {
			accepted += clients()[name].Connections
		}
		e.standing = unknown
		// Clients may have come after a repair that the probe has just missed, so one more has to fail.
		if e.arrived {
			e.standing = admits
		}
		e.arrived = e.failing && accepted > e.clients
		e.failing, e.clients = true, accepted
	}
	e.passed = (e.passed || len(e.openOn) > 0) && e.standing != admits && !admitted
	if !e.passed {
		e.failures, e.due = 0, now.Add(unprovenEvery)
		return
	}
	e.failures, e.failed, e.due = e.failures+1, now, now
}

// discount forgets the failures that only unreliable peers have seen.
func (l *ledger) discount(now time.Time, unreliable func(node string) bool) {
	reliable := func(node string) bool { return !unreliable(node) }
	for _, e := range l.entries {
		if e.failing && !slices.ContainsFunc(e.probers, reliable) {
			*e = entry{target: e.target, passed: e.passed, due: now.Add(openEvery)}
		}
	}
}

// excuse discounts the failures that have another cause. A port may be closed at every address. Or
// the network of its VIP is lost, and then the move must not wait for established connections.
// While that is only suspected, no further port counts as closed.
func (l *ledger) excuse(networkLost func(vip string) (lost, suspected bool)) {
	for _, e := range l.entries {
		if e.failures == 0 {
			continue
		}
		if sibling := l.byPort[e.sibling]; sibling != nil && sibling.failures > 0 {
			e.failures = 0
		} else if sibling != nil && e.failures == 1 {
			sibling.due = e.due
		}
		for _, vip := range e.vips {
			if lost, suspected := networkLost(vip); lost {
				e.failures = 0
			} else if suspected && e.failures == closedAfter {
				e.failures--
			}
		}
	}
}

// witness records the result of a probe that this node has sent to a VIP, for when it holds that
// VIP.
func (l *ledger) witness(p probe, passed bool) {
	if e := l.byPort[p.Port]; e != nil && e.virtual {
		e.passed = passed || e.passed && !p.Admits
	}
}

// own returns the standing of this node's port for a peer's probe. If that has begun to fail, the
// fault may be on all nodes, so the port is probed here too: own then reports true.
func (l *ledger) own(p probe) (s standing, recalled bool) {
	e := l.byPort[p.Port]
	if e == nil {
		return unknown, false
	}
	if p.Failed {
		e.due = time.Time{}
	}
	return e.standing, p.Failed
}

// facts returns the closed ports, and whether others may be closed too.
func (l *ledger) facts() (facts fact.Set) {
	index := map[string]int{} // A routed VIP shares its port with one on the link.
	suspected := false
	for _, e := range l.entries {
		if e.cluster {
			if e.closed() {
				facts.Add(fact.ClusterPortClosed, "", "open the cluster's ports, "+e.port.String()+" among them, for the other nodes in this host's firewall",
					"port %v accepts no new connections from %s, so the nodes cannot reconnect after a restart", e.port, strings.Join(e.probers, " and "))
			}
			continue
		}
		if !e.closed() {
			suspected = suspected || e.failures > 0 || e.due.IsZero() && !l.gentle
			continue
		}
		name := e.port.String() + " " + e.at.String()
		if _, known := index[name]; !known {
			index[name] = len(facts)
			others := "it was open before"
			if len(e.openOn) > 0 {
				others = "it is open on " + strings.Join(e.openOn, " and ")
			}
			facts.Add(fact.PortClosed, e.frontends[0]+" "+name,
				"open "+e.port.String()+" in this host's firewall. If it allows only certain clients, the alarm clears when one of them arrives",
				"port %v of frontend %s is closed on this host: %s cannot reach it at %v; %s",
				e.port, e.frontends[0], strings.Join(e.probers, " and "), e.at, others)
		}
		closed := &facts[index[name]]
		closed.Affects(e.vips)
		closed.Frontends = append(closed.Frontends, e.frontends...)
	}
	if suspected {
		facts = append(facts, fact.Fact{Kind: fact.PortClosed, Stage: fact.Suspected})
	}
	return facts
}
