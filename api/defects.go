package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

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

// placer returns the nodes as the leader judges them.
func (s *Status) placer(v *state.View) state.Placer {
	p := state.Placer{View: v, Standings: fitness.Standings{}, Leader: s.AsOf.Leader}
	byServers := v.Standings(s.downServers())
	for i, n := range s.Nodes {
		standing := s.standingOf(&s.Nodes[i])
		if len(standing.In[fitness.NoServer].Findings) == 0 { // It is no defect in 0.4.0.
			standing.In[fitness.NoServer] = byServers.Of(n.Name).In[fitness.NoServer]
		}
		p.Standings[n.Name] = standing
	}
	return p
}

// downServers returns the nodes on which servers fail their checks.
func (s *Status) downServers() map[string]state.NodeHealth {
	health := map[string]state.NodeHealth{}
	for _, n := range s.Nodes {
		for _, server := range cmp.Or(n.Report, &NodeReport{}).Servers {
			if server.Checked && !server.Up {
				health[n.Name] = state.NodeHealth{Down: append(health[n.Name].Down, server.Backend+"/"+server.Server)}
			}
		}
	}
	return health
}

// standingOf returns the standing that a node has reported. The other fields of the report come
// before its Defects, because they have the causes, and 0.4.0 has only some of them as defects.
func (s *Status) standingOf(n *NodeStatus) *fitness.Standing {
	standing, r := &fitness.Standing{}, n.Report
	add := func(holds bool, c fitness.Condition, cause string, vips ...string) {
		if holds {
			standing.Add(fitness.Finding{Condition: c, Cause: cause, VIPs: vips})
		}
	}
	standing.AddIf(n.Role != string(state.Balancer), fitness.Witness)
	standing.AddIf(n.Drained != nil, fitness.Drained)
	if r == nil {
		standing.Add(fitness.Finding{Condition: fitness.Down, Text: "does not respond", Cause: n.Error})
		return standing
	}
	add(!r.Guard.Running, fitness.Unfit, "its guard does not run")
	add(r.Guard.Running && !r.Guard.Fit, fitness.Unfit, r.Guard.FitReason)
	add(r.Disk.Error != "", fitness.DiskStalled, r.Disk.Error)
	add(r.Revision.Error != "", fitness.Refused, r.Revision.Error)
	add(r.Revision.Error == "" && r.Revision.Running < s.Revision.Number, fitness.Outdated,
		fmt.Sprintf("it runs %d, and the newest is %d", r.Revision.Running, s.Revision.Number))
	add(len(r.Short) > 0, fitness.TooFewServers, "", r.Short...)
	standing.AddIf(slices.Contains(s.flapping(), n.Name), fitness.Flapping)
	if len(r.HostUnfit) > 0 {
		standing.Add(fitness.HostFinding(r.Penalty, strings.Join(r.HostUnfit, "; ")))
	}
	for _, u := range r.Guard.Unable {
		standing.Add(fitness.Finding{Condition: fitness.Unable, VIPs: []string{u.Name}, Text: "cannot hold " + u.Name, Cause: u.Why})
	}
	for i := range s.VIPs {
		blocked := fitness.Finding{Condition: fitness.PortBlocked, VIPs: []string{s.VIPs[i].Name}}
		if at := blockedAt(r, &s.VIPs[i]); len(at) > 0 {
			blocked.Text = "cannot open " + strings.Join(at, " and ")
			standing.Add(blocked)
		} else if refusal := providerRefusal(r, &s.VIPs[i]); refusal != nil {
			blocked.Text, blocked.Cause = "is refused by the provider", refusal.What
			standing.Add(blocked)
		}
	}
	detailed := *standing
	for _, d := range r.Defects {
		if c, known := fitness.Named(d.Code); known && len(detailed.In[c].Findings) == 0 {
			standing.Add(fitness.Finding{Condition: c, Text: d.What, Level: d.Level, VIPs: d.VIPs, Subject: d.Subject, Weak: d.Weak})
		}
	}
	return standing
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
	if p.Standings[node] == nil {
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
