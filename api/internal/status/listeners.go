package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
)

// judgeBlocked tells which frontends are not served on a node.
func (s *summary) judgeBlocked() {
	for _, n := range s.Nodes {
		if n.Report == nil {
			continue
		}
		for _, b := range n.Report.Blocked {
			a := document.Alarm{
				Code: fact.ListenerBlocked.Code, Subject: b.Frontend + " " + b.Address,
				Severity: document.Severity(fact.ListenerBlocked.Severity), Node: n.Name, What: "frontend \"" + b.Frontend + "\" cannot listen on " + b.Address + ": " + b.Error,
				Hint: "free the port (`ss -ltnp` on " + n.Name + " shows the program that uses it), or apply a configuration without it; skein retries automatically",
			}
			a.Hint = cmp.Or(b.Hint, a.Hint)
			s.explain(a, fmt.Sprintf("frontend %q is not served on %s: %s cannot be opened", b.Frontend, n.Name, b.Address))
			if !slices.Contains(s.Alarms, a) {
				s.Alarms = append(s.Alarms, a)
			}
		}
	}
}

func (s *summary) judgeAbsent() {
	for _, a := range s.Absent() {
		what, hint := a.Words()
		s.raise(fact.BindAddressMissing, a.Frontend+" "+a.Address, hint, "%s", what)
	}
}
