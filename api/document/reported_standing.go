package document

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
)

// ReportedStanding reads a node's conditions from the released fields of its own report. These have
// the causes, for which gossip has no room, so they supply the words. They also show when the
// leader lags. They decide only if no report has Standings, as before the first ones are published.
func (s *Status) ReportedStanding(n *NodeStatus) *fitness.Standing {
	standing, r := &fitness.Standing{}, n.Report
	add := func(holds bool, c fitness.Condition, cause string, vips ...string) {
		if holds {
			standing.Add(fitness.Finding{Condition: c, Cause: cause, VIPs: vips})
		}
	}
	add(n.Role != string(state.Balancer), fitness.Witness, "")
	add(n.Drained != nil, fitness.Drained, "")
	if r == nil {
		standing.Add(fitness.Finding{Condition: fitness.Down, Text: "is not responding", Cause: n.Error})
		return standing
	}
	add(!r.Guard.Running, fitness.Unfit, "its guard is not running")
	add(r.Guard.Running && !r.Guard.Fit, fitness.Unfit, r.Guard.FitReason)
	add(r.Disk.Error != "", fitness.DiskStalled, r.Disk.Error)
	add(r.Revision.Error != "", fitness.Refused, r.Revision.Error)
	add(r.Revision.Error == "" && r.Revision.Running < s.Revision.Number, fitness.Outdated,
		fmt.Sprintf("it runs %d, and the newest is %d", r.Revision.Running, s.Revision.Number))
	add(len(r.Short) > 0, fitness.TooFewServers, "", r.Short...)
	add(slices.Contains(s.flapping(), n.Name), fitness.Flapping, "")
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
		if f, known := d.finding(); known && len(detailed.In[f.Condition].Findings) == 0 {
			standing.Add(f)
		}
	}
	return standing
}

// providerRefusal returns why the provider of v does not let the node take it, or nil.
func providerRefusal(r *NodeReport, v *VIPStatus) *Alarm {
	for i, a := range r.Alarms {
		if a.Code == fact.ProviderUnusable.Code && strings.HasPrefix(a.Subject, v.Name+" ") {
			return &r.Alarms[i]
		}
	}
	return nil
}

// blockedAt are the listeners that a node cannot open and that clients of v would reach: 0.0.0.0
// stands for all addresses of its family, and so does ::.
func blockedAt(r *NodeReport, v *VIPStatus) (at []string) {
	for _, b := range r.Blocked {
		listener, err := netip.ParseAddrPort(b.Address)
		if err != nil {
			continue
		}
		if slices.ContainsFunc(v.Addresses, func(text string) bool {
			a, err := netip.ParsePrefix(text)
			return err == nil && (a.Addr() == listener.Addr() || listener.Addr().IsUnspecified() && a.Addr().Is4() == listener.Addr().Is4())
		}) {
			at = append(at, b.Address)
		}
	}
	return at
}

// flapping are the nodes that the leader gives an address only when no other one can take it.
func (s *Status) flapping() []string {
	for _, n := range s.Nodes {
		if n.Leader && n.Report != nil {
			return n.Report.Flapping
		}
	}
	return nil
}
