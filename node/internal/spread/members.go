package spread

import (
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
)

const (
	// minDrain is how long a node stays a member after its last new flow may have come. The peers
	// learn of the change in this time, and the connections are counted again.
	minDrain = 3 * time.Second
	// resetTime is how long a node stays a member after its drain, so that its resets are sent.
	resetTime = 2 * time.Second
)

// report is what a node broadcasts. Nodes of other versions read it.
type report struct {
	Beat     uint64   // It rises with each beat, so the peers see that the agent runs.
	Round    uint64   // It counts the rounds of probes.
	Probed   []string // These peers got the last round.
	Weight   int
	QUICMark [4]byte
	VIPs     map[string]vipReport

	Handshakes recentHandshakes `json:",omitempty"`
}

// vipReport is a node's state for one VIP. A node sends it once its program is attached.
type vipReport struct {
	MAC       [6]byte
	Member    bool     `json:",omitempty"` // It may have flows, so the peers search there.
	Accepting bool     `json:",omitempty"` // It takes new flows.
	Strays    bool     `json:",omitempty"` // It has UDP flows that the hash gives to another node.
	Hears     []string `json:",omitempty"` // The probes of these peers arrive.
	Misses    []string `json:",omitempty"` // The probes of these peers are lost.
	Table     []string `json:",omitempty"` // Its kernel passes packets to these peers.
	Guesses   []string `json:",omitempty"` // It gives new flows to these nodes.
}

// peer is another node that reports a VIP, as this node sees it.
type peer struct {
	vipReport
	name   string
	fit    bool // Its guard reports it as fit, and its report is fresh.
	silent bool // It may be dead.
	path   path // It is the result of the peer's probes.
}

// facts are the inputs of the decision for one VIP.
type facts struct {
	self, holder string
	routed       bool          // Routers send packets to any node, not only to the holder.
	objection    string        // It is why this node should take no new flows.
	drain        time.Duration // Flows may last so long after an objection.
	busy         bool          // This node has flows, or cannot count them.
	awaiting     bool          // The report of a live peer is expected.
	peers        []peer        // They are sorted by name.
}

// member is this node's state for one VIP. Each node decides only about itself.
type member struct {
	joined, accepting bool
	why               string    // It is why the node takes no new flows.
	leaving, deadline time.Time // They are zero unless it drains.
}

// reaches reports whether this node may pass packets to p.
func (f *facts) reaches(p peer) bool { return !p.silent && slices.Contains(p.Hears, f.self) }

func (f *facts) works(p peer) bool { return f.reaches(p) && p.path == pathWorks }

func (f *facts) broken(p peer) bool { return p.path == pathBroken || slices.Contains(p.Misses, f.self) }

// lacksReport reports whether a peer's table has a member whose own report has not arrived here.
func (f *facts) lacksReport() bool {
	unknown := func(name string) bool {
		return name != f.self && !slices.ContainsFunc(f.peers, func(p peer) bool { return p.name == name })
	}
	return slices.ContainsFunc(f.peers, func(p peer) bool { return !p.silent && slices.ContainsFunc(p.Table, unknown) })
}

// blocker returns why the paths to the peers keep this node from serving, or "". A search passes
// through all members, so each must reach all others. If two members lose each other, one of them
// leaves: never the holder, and otherwise the one whose name comes later.
func (f *facts) blocker(joined bool) string {
	if f.holder == f.self {
		return ""
	}
	for _, p := range f.peers {
		if p.Member && !p.silent && f.broken(p) && (!joined || p.name == f.holder || p.name < f.self) {
			return fmt.Sprintf("the network drops test packets between it and %s", p.name)
		}
	}
	if !f.routed && !joined && !slices.ContainsFunc(f.peers, func(p peer) bool { return p.name == f.holder }) {
		return "the active node is not forwarding packets"
	}
	return ""
}

// step advances the state. A node joins in two steps: it becomes a member, and it takes new flows
// only when every peer that can reach it has it in its kernel's table. So no packet of its flows
// can come to a node that does not know it.
func (m *member) step(now time.Time, f *facts) {
	holds := f.holder == f.self
	if m.why = f.objection; m.why == "" {
		m.why = f.blocker(m.joined)
	}
	if m.why == "" || holds {
		m.leaving, m.deadline = time.Time{}, time.Time{}
	}
	switch {
	case m.why == "":
		// A table that still has this node from an earlier time must not count as the answer.
		untested := func(p peer) bool {
			return !p.silent && (p.Member && !f.works(p) || slices.Contains(p.Table, f.self))
		}
		unaware := func(p peer) bool {
			return !p.silent && !f.broken(p) && !slices.Contains(p.Table, f.self)
		}
		m.joined = m.joined || holds || !f.awaiting && !f.lacksReport() && !slices.ContainsFunc(f.peers, untested)
		m.accepting = m.joined && (m.accepting || holds || !slices.ContainsFunc(f.peers, unaware))
		if !m.accepting {
			m.why = "it is testing the paths to the other nodes"
		}
	case holds:
		m.joined, m.accepting = true, false
	case m.joined:
		if m.leaving.IsZero() {
			m.leaving = now
		}
		if m.deadline.Sub(m.leaving) > max(f.drain, state.MaxDrain) {
			m.leaving = now // An operator's deadline counts from now.
		}
		m.accepting, m.deadline = false, m.leaving.Add(max(f.drain, minDrain))
		if now.Sub(m.leaving) >= minDrain && (!f.busy || now.Sub(m.deadline) >= resetTime) {
			*m = member{why: m.why}
		}
	}
}

// table lists the peers that the kernel passes packets to, and the nodes that take new flows. If
// no node does, the holder takes them, as it would without the director.
func (m *member) table(f *facts) (members, accepting []string) {
	if m.accepting {
		accepting = append(accepting, f.self)
	}
	for _, p := range f.peers {
		if !p.Member || !f.reaches(p) {
			continue
		}
		members = append(members, p.name)
		if p.Accepting && p.fit {
			accepting = append(accepting, p.name)
		}
	}
	if len(accepting) == 0 && (f.holder == f.self || slices.Contains(members, f.holder)) {
		accepting = []string{f.holder}
	}
	return members, accepting
}

// inDoubt reports whether a member that the table lacks may still be alive and reachable. Its
// connections must not be reset yet.
func (f *facts) inDoubt() bool {
	missing := func(p peer) bool { return p.Member && !f.reaches(p) && (p.silent || !f.broken(p)) }
	return f.lacksReport() || slices.ContainsFunc(f.peers, missing)
}

// report returns what the peers need to know, except for the MAC and the strays.
func (m *member) report(f *facts) vipReport {
	r := vipReport{Member: m.joined, Accepting: m.accepting}
	r.Table, r.Guesses = m.table(f)
	for _, p := range f.peers {
		switch p.path {
		case pathWorks:
			r.Hears = append(r.Hears, p.name)
		case pathBroken:
			r.Misses = append(r.Misses, p.name)
		}
	}
	return r
}
