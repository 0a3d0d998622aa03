package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/internal/fact"
)

// judgeBlocked tells which frontends are not served on a node.
func (s *summary) judgeBlocked() {
	for _, n := range reporting(s.Nodes) {
		for _, b := range n.Report.Blocked {
			hint := cmp.Or(b.Hint, "free the port (`ss -ltnp` on "+n.Name+" shows the program that uses it), or apply a configuration without it; skein retries automatically")
			a := newAlarm(fact.ListenerBlocked, n.Name, b.Frontend+" "+b.Address, hint, fmt.Sprintf("frontend %q cannot listen on %s: %s", b.Frontend, b.Address, b.Error))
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
