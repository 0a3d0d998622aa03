package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// A host that reaches no server often reaches no peer either. What it then finds of them is a
// symptom of its own fault, and must not send the operator to a healthy machine.

func sickHostHint(node string) string {
	return fmt.Sprintf("check the addresses, routes and firewall of %s, and whether it has run out of ports or file descriptors", node)
}

func sickness(h *document.SickHost) string {
	if h.RemoteOnly {
		return "reaches no remote server"
	}
	return "reaches no server"
}

// judgeSickHosts raises the alarm of each such node, and notes the backends that it cannot judge.
// Its peers know of it without its report.
func (s *summary) judgeSickHosts(v *state.View) {
	s.unreached = map[string]map[string]bool{}
	for _, n := range s.Nodes {
		if !problems.IsSick(&s.Status, n.Name) {
			continue
		}
		h := s.SickHost(n.Name)
		if !h.RemoteOnly {
			s.unreached[n.Name] = backendsBehind(v, h.VIPs)
		}
		what := sickness(h)
		if len(h.VIPs) < len(s.VIPs) {
			what += " of vip " + strings.Join(h.VIPs, ", ")
		}
		if h.Cause != "" {
			what += " (" + h.Cause + ")"
		}
		what += ", but " + h.Healthy + " does"
		s.record(newAlarm(fact.ServersUnreachable, n.Name, "", sickHostHint(n.Name), "this host "+what), n.Name+" "+what)
	}
}

func backendsBehind(v *state.View, vips []string) map[string]bool {
	all := map[string]bool{}
	for _, vip := range vips {
		if v.Config != nil && v.Scope.HasVIP(vip) { // The report may be about another revision.
			for _, b := range v.Config.BackendsBehind(vip) {
				all[b.Name] = true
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
		if problems.IsSick(&s.Status, name) {
			return name
		}
	}
	return ""
}

// servesBesideSickHost reports whether the voter of a pair is out of reach because either host is
// sick, while every VIP has a holder.
func (s *summary) servesBesideSickHost() bool {
	vacant := func(v document.VIPStatus) bool { return v.Holder == "" }
	return s.sickAmong(absentVoter(s.Nodes), s.AsOf.Node) != "" && !slices.ContainsFunc(s.VIPs, vacant)
}

// pointAtSickHosts marks sick hosts, and gives the alarms about their paths the same next step.
func (s *summary) pointAtSickHosts() {
	for i, n := range s.Nodes {
		if n.Summary == "" && problems.IsSick(&s.Status, n.Name) {
			s.Nodes[i].Summary = sickness(s.SickHost(n.Name))
		}
	}
	for i, a := range s.Alarms {
		if sick := problems.SickEnd(&s.Status, a); sick != "" {
			s.Alarms[i].Hint = sickHostHint(sick)
		}
	}
}
