package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
)

// pairOf returns the pair that these nodes are; nil: they are none.
func pairOf(f Input, leader string) *document.PairStatus {
	if f.View.Config == nil || f.View.Config.Pair == nil || !f.View.Pair() {
		return nil
	}
	return &document.PairStatus{Mode: f.View.Config.Pair.Mode.String(), ReadOnly: f.Answers[f.Self].Report != nil && leader == ""}
}

// judgePair tells what the nodes of a pair could not do without each other.
func (s *summary) judgePair() {
	p := s.Cluster.Pair
	if p == nil {
		return
	}
	for _, n := range s.Nodes {
		r := n.Report
		if r == nil || r.Guard.Pair == nil {
			continue
		}
		if g := r.Guard.Pair; p.Mode == config.PairTiebreak.String() && !g.Reaches {
			s.raise(fact.TiebreakUnreachable, n.Name, "fix its network, or configure addresses that answer ping: cluster { tiebreak = [...] }",
				"%s cannot reach the tie-breaker (%s)", n.Name, tieWords(g)).
				briefly("%s cannot reach the tie-breaker, so it cannot take over if its peer fails", n.Name)
		}
	}
}

func tieWords(g *document.PairReport) string {
	if g.Limited {
		return "it drops too many pings; a node without its peer needs 20 replies a second"
	}
	var all []string
	for _, t := range g.Tiebreak {
		word := "silent"
		if t.Up {
			word = "answers"
		}
		all = append(all, fmt.Sprintf("%s %s", t.Address, word))
	}
	if len(all) == 0 {
		return "no address: this host has no default gateway"
	}
	return strings.Join(all, ", ")
}

// onlyLog returns the one of two nodes that can take over because the voter has lost its log, or
// "".
func (s *summary) onlyLog() string {
	empty := func(a document.Alarm) bool { return a.Code == fact.LogEmpty.Code }
	if len(s.Nodes) != 2 || s.Cluster.Level < takeoverLevel {
		return ""
	}
	for i, n := range s.Nodes {
		if n.Voter && n.Report != nil && slices.ContainsFunc(n.Report.Alarms, empty) {
			return s.Nodes[1-i].Name
		}
	}
	return ""
}

// absentVoter returns the one of two hosts without which nothing can be changed, if it is away.
func absentVoter(nodes []document.NodeStatus) string {
	for _, n := range nodes {
		if len(nodes) == 2 && n.Voter && !n.Reachable {
			return n.Name
		}
	}
	return ""
}

// judgeGateways names those of two nodes that could not take an address from the other.
func (s *summary) judgeGateways() {
	for _, n := range s.Nodes {
		if n.Report == nil || !n.Report.Guard.Running {
			continue
		}
		if !slices.ContainsFunc(s.VIPs, func(v document.VIPStatus) bool { return !s.TakesWithoutQuorum(n.Name, &v) }) {
			continue
		}
		g := n.Report.Guard.WithoutMajority
		if g == nil {
			return // The guard has not received its setup yet.
		}
		s.because(fact.TiebreakUnreachable, n.Name, "%s cannot reach any tie-break, so it cannot take over if its peer fails", n.Name)
		s.mildAlarm(fact.TiebreakUnreachable, n.Name, "fix its network, or configure a host that responds to ping: "+phrase.TiebreakSetting,
			"%s cannot reach any tie-break (%s)", n.Name, tieWords(g))
	}
}
