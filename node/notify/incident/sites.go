package incident

import (
	"cmp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
)

// failingSites returns a problem for each site that the list of the status shows to fail. One that
// has lost a backend or all requests gets a second, so that a broken page does not hide that.
func failingSites(s *document.Status) (all []Problem) {
	for _, entry := range s.Problems {
		if entry.Incidents == nil && entry.Code != fact.BackendDown.Code {
			continue
		}
		shared := sharedProblem(s, &entry)
		// A message counts many sites instead of naming them. It then stands for all that fail at
		// their servers, and a stored message would have no room for a key of each.
		group := "sites of " + strings.Join(entry.Servers, " ")
		shared.Aliases = append(shared.Aliases, outcome.Root(group))
		worse := ""
		if entry.Total {
			worse = "down "
		} else if entry.Code == fact.BackendDown.Code {
			worse = "backend of "
		}
		for _, site := range entry.Sites {
			p := shared
			p.Key, p.Site = "clients "+site, problems.DisplayName(&entry, site)
			if len(entry.Sites) > maxSites && entry.Servers != nil {
				p.Key, p.Worsens = group, outcome.Root(p.Key)
			}
			all = append(all, p)
			p.Aliases = append(slices.Clip(p.Aliases), outcome.Root("down "+site)) // Less is no news.
			if worse != "" && p.Key != group {
				p.Key, p.Worsens, p.Delay = worse+site, outcome.Root(p.Key), outageDelay
				all = append(all, p)
			}
		}
	}
	return all
}

// sharedProblem returns what the problems of the sites of an entry have in common.
func sharedProblem(s *document.Status, entry *document.Problem) Problem {
	p := Problem{Outage: true, Delay: clientsDelay, What: entry.Text(), Hint: entry.Hint, Lead: keyOf(entry), Record: cmp.Or(entry.Incidents...)}
	if entry.Incidents == nil {
		p.Delay = outageDelay
	}
	for _, address := range entry.Servers {
		p.Roots = append(p.Roots, outcome.ServerRoots(address, entry.Code == fact.BackendDown.Code)...)
	}
	for _, n := range s.Nodes {
		for _, f := range cmp.Or(n.Report, &document.NodeReport{}).Failing {
			if !slices.Contains(entry.Incidents, f.Incident) {
				continue
			}
			for _, r := range f.Roots {
				p.Roots = append(p.Roots, outcome.Root(r))
			}
			switch sick := s.SickHost(n.Name); {
			case sick == nil:
			case sick.Suspected: // Some more seconds show whether the host or its servers are at fault.
				p.Delay = outageDelay
			default:
				p.Roots = append(p.Roots, nodeRoots(n.Name)[faulty])
			}
		}
	}
	if slices.Contains(p.Roots, outcome.TLSRoot) { // A handshake has no site that could be news.
		p.Aliases = append(p.Aliases, outcome.TLSRoot)
	}
	return p
}
