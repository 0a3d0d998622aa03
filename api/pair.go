package api

import (
	"fmt"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
)

// PairReport is how a node would do without a majority, as its guard sees it.
type PairReport struct {
	Apart      bool        `json:"apart"`             // it has no majority; in a pair: the other node is not heard
	Reaches    bool        `json:"reaches"`           // the gateway, or more than half of the tie-break, answers, or neither is needed
	Pings      bool        `json:"pings,omitempty"`   // it asks a tie-break, not the gateway
	Limited    bool        `json:"limited,omitempty"` // the tie-break answers too few of twenty pings a second
	Tiebreak   []TieReport `json:"tiebreak,omitempty"`
	Problem    string      `json:"problem,omitempty"` // why this node can take nothing from the other
	Generation uint64      `json:"generation"`        // the highest that a guard before 0.5.0 has taken an address at
}

// TieReport is a gateway, or one address of the tie-break.
type TieReport struct {
	Address string `json:"address"`
	Up      bool   `json:"up"`
}

// PairStatus is how two nodes do without a third voter.
type PairStatus struct {
	Mode     string `json:"mode"`      // "tiebreak" or "available"
	ReadOnly bool   `json:"read_only"` // the node that votes is gone: nothing can be changed
}

// pairOf returns the pair that these nodes are; nil: they are none.
func pairOf(f Facts, leader string) *PairStatus {
	if f.View.Config == nil || f.View.Config.Pair == nil || !f.View.Pair() {
		return nil
	}
	return &PairStatus{Mode: f.View.Config.Pair.Mode.String(), ReadOnly: f.Answers[f.Self].Report != nil && leader == ""}
}

// judgePair tells what the nodes of a pair could not do without each other.
func (s *Status) judgePair() {
	p := s.Cluster.Pair
	if p == nil {
		return
	}
	for _, n := range s.Nodes {
		r := n.Report
		if r == nil || r.Guard.Pair == nil {
			continue
		}
		if g := r.Guard.Pair; g.Problem != "" {
			s.because(fact.PairCannotTakeOver, n.Name, "%s cannot take addresses over from the other node", n.Name)
			s.alarm(fact.PairCannotTakeOver, n.Name, "repair the disk or the file that the alarm names", "%s cannot take addresses over from the other node: %s", n.Name, g.Problem)
		} else if p.Mode == config.PairTiebreak.String() && !g.Reaches {
			s.because(fact.TiebreakUnreachable, n.Name, "%s does not reach the tie-break: if the other node fails, it cannot hold an address", n.Name)
			s.alarm(fact.TiebreakUnreachable, n.Name, "correct its network, or configure addresses that answer ping: cluster { tiebreak = [...] }",
				"%s does not reach the tie-break (%s)", n.Name, tieWords(g))
		}
	}
}

func tieWords(g *PairReport) string {
	if g.Limited {
		return "it responds to too few of twenty pings a second, which a lone holder needs"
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
