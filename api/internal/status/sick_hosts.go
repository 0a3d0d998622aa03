package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/admin/problems"
	"github.com/skeinlb/skein/internal/fact"
)

// A host that reaches no server often reaches no peer either. What it then finds of them is a
// symptom of its own fault, and must not send the operator to a healthy machine.

// sickHost returns the finding about a node that is known to reach no server, or nil.
func (s *summary) sickHost(node string) *document.SickHost {
	if h := s.SickHost(node); h != nil && !h.Suspected {
		return h
	}
	return nil
}

func sickHostHint(node string) string {
	return fmt.Sprintf("check the addresses, routes and firewall of %s, and whether it has run out of ports or file descriptors", node)
}

// judgeSickHosts raises the alarm of each such node. Its peers know of it without its report.
func (s *summary) judgeSickHosts() {
	for _, n := range s.Nodes {
		h := s.sickHost(n.Name)
		if h == nil {
			continue
		}
		what := "reaches no server"
		if len(h.VIPs) < len(s.VIPs) {
			what += " of vip " + strings.Join(h.VIPs, ", ")
		}
		if h.Cause != "" {
			what += " (" + h.Cause + ")"
		}
		what += ", but " + h.Healthy + " does"
		kind := fact.ServersUnreachable
		a := document.Alarm{
			Code: kind.Code, Node: n.Name, Severity: document.Severity(kind.Severity),
			What: "this host " + what, Hint: sickHostHint(n.Name),
		}
		s.explain(a, n.Name+" "+what)
		s.Alarms = append(s.Alarms, a)
	}
}

// unreachedBackends returns, by sick node, the backends that it cannot judge.
func (s *summary) unreachedBackends(f Input) map[string]map[string]bool {
	all := map[string]map[string]bool{}
	for _, n := range s.Nodes {
		h := s.sickHost(n.Name)
		if h == nil || f.View.Config == nil {
			continue
		}
		all[n.Name] = map[string]bool{}
		for _, vip := range h.VIPs {
			if !f.View.Scope.HasVIP(vip) { // The report may be about another revision.
				continue
			}
			for _, b := range f.View.Config.BackendsBehind(vip) {
				all[n.Name][b.Name] = true
			}
		}
	}
	return all
}

// downOnlyForSick reports whether a server is down, but only for nodes that cannot judge it.
func (s *summary) downOnlyForSick(backend string, srv *document.ServerStatus) (down bool) {
	for _, seen := range srv.Seen {
		if !seen.Up && !s.unreached[seen.Node][backend] {
			return false
		}
		down = down || !seen.Up
	}
	return down
}

// sickAmong returns the first of the nodes that is sick, or "".
func (s *summary) sickAmong(nodes ...string) string {
	for _, name := range nodes {
		if s.sickHost(name) != nil {
			return name
		}
	}
	return ""
}

// servesBesideSickHost reports whether the voter of a pair is out of reach because either host is
// sick, while every VIP has a holder.
func (s *summary) servesBesideSickHost() bool {
	vacant := func(v document.VIPStatus) bool { return v.Holder == "" }
	return s.sickAmong(s.absentVoter(), s.AsOf.Node) != "" && !slices.ContainsFunc(s.VIPs, vacant)
}

// pointAtSickHosts marks sick hosts, and gives the alarms about their paths the same next step.
func (s *summary) pointAtSickHosts() {
	for i, n := range s.Nodes {
		if n.Summary == "" && s.sickHost(n.Name) != nil {
			s.Nodes[i].Summary = "reaches no server"
		}
	}
	for i, a := range s.Alarms {
		if sick := problems.SickEnd(&s.Status, a); sick != "" {
			s.Alarms[i].Hint = sickHostHint(sick)
		}
	}
}
