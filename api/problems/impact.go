package problems

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
)

// outagePercent is the share of failed requests from which a service is not delivered.
const outagePercent = 90

// FailureImpact returns the impact of a node's alarm about failing clients.
func FailureImpact(s *document.Status, a document.Alarm) fact.Impact {
	frontend, _, _ := strings.Cut(a.Subject, " ")
	active := activeNodes(s, frontend)
	if IsSick(s, a.Node) && !slices.Contains(active, a.Node) { // Its clients have left with the VIP.
		return fact.NoReserve
	}
	total := func(f document.FailingSite) bool { return f.Raises(a.Code, a.Subject) && nearlyAllFail(s, active, &f) }
	if r := s.ReportOf(a.Node); r != nil && slices.ContainsFunc(r.Failing, total) {
		return fact.Outage
	}
	return fact.ClientsSuffer
}

// nearlyAllFail reports whether nearly no request of a site succeeds on any of the active nodes.
func nearlyAllFail(s *document.Status, active []string, site *document.FailingSite) bool {
	fails := func(f document.FailingSite) bool {
		return f.Percent >= outagePercent && f.Where == site.Where && f.Frontend == site.Frontend
	}
	return fails(*site) && !slices.ContainsFunc(active, func(node string) bool {
		r := s.ReportOf(node)
		return r == nil || !slices.ContainsFunc(r.Failing, fails)
	})
}

// activeNodes returns those that take the clients of a frontend. Without a VIP, all do.
func activeNodes(s *document.Status, frontend string) (nodes []string) {
	vips := slices.DeleteFunc(slices.Clone(s.VIPs), func(v document.VIPStatus) bool { return !slices.Contains(v.Frontends, frontend) })
	for _, n := range s.Nodes {
		serves := func(v document.VIPStatus) bool { return Serves(s, n.Name, v.Name) }
		if (n.Alive || n.Report != nil) && n.Role != "witness" && (len(vips) == 0 || slices.ContainsFunc(vips, serves)) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

// Serves reports whether a node takes clients of a VIP now, or of any if vip is empty. Without
// VIPs, every node does.
func Serves(s *document.Status, node, vip string) bool {
	sharing := func(sh document.Share) bool { return sh.Node == node && sh.State == document.ShareServing }
	return len(s.VIPs) == 0 || slices.ContainsFunc(s.VIPs, func(v document.VIPStatus) bool {
		return (vip == "" || v.Name == vip) && (v.Holder == node || slices.ContainsFunc(v.Shares, sharing))
	})
}
