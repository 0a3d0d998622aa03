package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
)

// Defect is a reason why a node serves worse than one that does not have it.
type Defect struct {
	Code    string   `json:"code"`              // such as "no_router" or "port_closed"; the page on failover has all
	What    string   `json:"what"`              // in words, after the name of the node
	Level   int      `json:"level"`             // higher is worse: the number of sessions or sources
	VIPs    []string `json:"vips,omitempty"`    // that it affects; empty: all
	Subject string   `json:"subject,omitempty"` // the backend, for example
	Weak    bool     `json:"weak,omitempty"`    // it moves no address
}

// finding reports false for a condition of a newer version.
func (d Defect) finding() (f fitness.Finding, known bool) {
	c, known := fitness.Named(d.Code)
	return fitness.Finding{Condition: c, Text: d.What, Level: d.Level, VIPs: d.VIPs, Subject: d.Subject, Weak: d.Weak}, known
}

// placer decides as the leader does, or as this node would in its place.
func (s *Status) placer(v *state.View) state.Placer {
	return state.Placer{View: v, Standings: s.standings(), Leader: cmp.Or(s.AsOf.Leader, s.AsOf.Node)}
}

// standings returns those that the leader has published, or else those of the node that was asked.
func (s *Status) standings() fitness.Standings {
	for _, node := range []string{s.AsOf.Leader, s.AsOf.Node} {
		if all := s.publishedBy(node); all != nil {
			return all
		}
	}
	all := fitness.Standings{}
	for i, n := range s.Nodes {
		all[n.Name] = s.reportedStanding(&s.Nodes[i])
	}
	return all
}

// publishedBy returns the standings in the report of a node, or nil.
func (s *Status) publishedBy(node string) fitness.Standings {
	r := s.reportOf(node)
	if r == nil || r.Standings == nil {
		return nil
	}
	all := fitness.Standings{}
	for i, n := range s.Nodes {
		defects, judged := r.Standings[n.Name]
		if !judged {
			continue
		}
		all[n.Name] = &fitness.Standing{}
		words := s.reportedStanding(&s.Nodes[i])
		for _, d := range defects {
			if f, known := d.finding(); known {
				all[n.Name].AddInWordsOf(words, f)
			}
		}
	}
	return all
}

// Objection returns why the cluster would not give a VIP to a node, or would move it away again;
// or "". The text follows the name of the node.
func (s *Status) Objection(vip VIPStatus, node string) string {
	unit := fitness.Unit{Holder: vip.Holder}
	for _, v := range s.VIPs {
		if v.Name == vip.Name || v.Group != "" && v.Group == vip.Group {
			unit.VIPs = append(unit.VIPs, v.Name)
		}
	}
	if verdict := s.standings().Judge(unit, node); !verdict.Keeps {
		return verdict.Because.String()
	}
	return ""
}

// explainStanding returns a line for each finding against a node that its guard does not know of.
func explainStanding(node string, s *fitness.Standing, vip string) (lines []string) {
	for _, f := range s.Against(vip) {
		switch effect := f.Condition.Rule().Effect; {
		case f.Condition == fitness.Witness:
			return nil
		case effect == fact.Loses:
		case f.Condition == fitness.Drained:
			lines = append(lines, fmt.Sprintf("this node %v: it gets no address until `skein node enable %s`", f, node))
		case s.Has(fitness.Down): // The rest is from its last gossip.
		case effect == fact.Ranks || effect == fact.Defers:
			lines = append(lines, fmt.Sprintf("better nodes take precedence; this node %v", f))
		default:
			lines = append(lines, fmt.Sprintf("this node %v, so it gets no address", f))
		}
	}
	return lines
}

// refuseTarget returns why a VIP cannot be moved to a node, or would not stay there; or nil.
func refuseTarget(p state.Placer, vip, node string) error {
	if _, member := p.View.Node(node); !member {
		names := slices.Sorted(maps.Keys(p.Standings))
		return errorf(CodeNotFound, suggest(node, names, "`skein node list` shows all"), "there is no node %q", node)
	}
	if p.View.Placements[vip].Node == node {
		return errorf(CodeConflict, "`skein vip show "+vip+"`", "vip %q is on %s already", vip, node)
	}
	switch verdict := p.Standings.Judge(p.Unit(vip), node); {
	case verdict.Keeps:
		return nil
	case verdict.Can:
		return errorf(CodeConflict, "correct that on "+node+" first, or the vip would move away again", "%s %v", node, verdict.Because)
	case verdict.Because.Condition == fitness.Drained:
		return errorf(CodeConflict, "`skein node enable "+node+"` puts it back", "%s %v", node, verdict.Because)
	default:
		return errorf(CodeConflict, "`skein vip explain "+vip+"` shows all nodes", "%s %v", node, verdict.Because)
	}
}
