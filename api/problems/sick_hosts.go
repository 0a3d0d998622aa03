package problems

import (
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/textlist"
	"github.com/skeinlb/skein/internal/fact"
)

// pathAlarms are about the path between two nodes, and cannot tell which end is at fault.
var pathAlarms = []*fact.Kind{
	fact.PeerUnreachable, fact.HeartbeatsBlocked, fact.LeaderNotReachable, fact.NodeAPIUnreachable,
	fact.PairVoterDown, fact.NoQuorum, fact.NoLeader,
}

// IsSick reports whether a node is known to reach no server.
func IsSick(s *document.Status, node string) bool {
	h := s.SickHost(node)
	return h != nil && !h.Suspected
}

// SickEnd returns the host that explains an alarm about a path, because it reaches no server
// either. It returns "" for all other alarms.
func SickEnd(s *document.Status, a document.Alarm) string {
	if kind, _ := fact.Named(a.Code); !slices.Contains(pathAlarms, kind) {
		return ""
	}
	ends := []string{a.Node, a.Subject, s.AsOf.Node}
	if len(s.Nodes) == 2 {
		ends = []string{s.Nodes[0].Name, s.Nodes[1].Name}
	}
	for _, node := range ends {
		if IsSick(s, node) {
			return node
		}
	}
	return ""
}

// joinSickHosts gives each sick host one entry, since its one fault raises many alarms.
func (l *lister) joinSickHosts(all []document.Problem) []document.Problem {
	for _, lead := range slices.Clone(all) {
		if lead.Code == fact.ServersUnreachable.Code {
			all = l.joinHost(lead, all)
		}
	}
	return all
}

// joinHost keeps the texts of the host's own alarms, which may name the fault, and those that say
// what the cluster has lost. The other alarms about its paths add nothing.
func (l *lister) joinHost(lead document.Problem, all []document.Problem) (rest []document.Problem) {
	causes := []string{lead.Cause}
	for _, p := range all {
		ofPath := SickEnd(l.Status, document.Alarm{Code: p.Code, Subject: p.Object, Node: p.Node}) == lead.Subject
		if !ofPath && p.Subject != lead.Subject {
			rest = append(rest, p)
			continue
		}
		if !ofPath || p.Subject == clusterSubject {
			causes = textlist.Add(causes, p.Cause)
		}
		lead.Impact = max(Impact(&lead), Impact(&p)).String()
	}
	lead.Cause = textlist.Join(causes, "; ", maxCauses)
	return slices.Insert(rest, 0, lead)
}
