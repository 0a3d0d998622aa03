// Package mute decides whether a UDP server has stopped replying, for the proxy and for the kernel.
//
// Many UDP services never reply, and none replies to a port scan. The one rule: silence counts
// against a server only while the other servers reply to the same kind of traffic. So it does not
// apply where each client has its own server.
package mute

import "time"

const (
	// For is how long a mute server gets no clients. No probe can ask any service for a reply.
	For = 30 * time.Second
	// Why describes a mute server.
	Why = "does not reply to datagrams, and the other servers do"

	minFlows = 10
)

// Counts are the totals of one server.
type Counts struct {
	Flows, Answered uint64
	Bytes           uint64 // of its replies
}

// Group is the servers that share some traffic. The zero Group has seen none.
type Group struct {
	// A server's flows are added when it replies. So two mute servers do not hide each other.
	flows, answered uint64
}

// Server is what is known of the replies of one server. The zero Server has not been seen yet.
type Server struct {
	Since time.Time // It is mute since then; zero if it is not.

	seen    bool
	base    Counts // at its last reply
	group   Group  // at that time
	suspect bool   // It seemed mute in the last step, when replies may have been under way.
}

// Step takes the counts of one of the group's servers, about once a second.
func (g *Group) Step(s *Server, n Counts, now time.Time) {
	replied := n.Answered != s.base.Answered || n.Bytes != s.base.Bytes
	if s.seen && replied {
		g.flows += n.Flows - s.base.Flows
		g.answered += n.Answered - s.base.Answered
	}
	if !s.seen || replied || !s.Since.IsZero() && now.Sub(s.Since) >= For {
		*s = Server{seen: true, base: n, group: *g}
		return
	}
	others, answered := g.flows-s.group.flows, g.answered-s.group.answered
	silent := n.Flows-s.base.Flows >= minFlows && answered >= minFlows && 10*answered >= 9*others
	if silent && s.suspect && s.Since.IsZero() {
		s.Since = now
	}
	s.suspect = silent
}
