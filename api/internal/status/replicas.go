package status

import (
	"fmt"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
)

// judgeCopies finds nodes whose copies of the state differ, which nothing repairs: they would
// decide on what the others do not know.
func (s *summary) judgeCopies() {
	odd, sure := oddCopies(s.Nodes)
	if len(odd) == 0 {
		return
	}
	if !sure {
		names := strings.Join(odd, " and ")
		s.raise(fact.StateCopiesDiffer, "", "a node that joins gets the leader's copy. If that copy is right, remove the other nodes with `skein node remove NODE` on the leader, and join them again",
			"the cluster state on %s has diverged, and no copy has a majority", names).
			briefly("the cluster state on %s has diverged", names)
		return
	}
	for _, name := range odd {
		s.raise(fact.StateDiffers, name, fmt.Sprintf("`skein node remove %s` on another node and join again", name),
			"%s: its cluster state has diverged from the other nodes", name)
	}
}

// oddCopies returns the nodes that are not of the same state as a majority of all that can be
// compared, at the index at which most can be; not sure: these are all, because no state has a
// majority. Reports are not made at one instant, so copies are compared only where they are of the
// same part of the log.
func oddCopies(nodes []document.NodeStatus) (odd []string, sure bool) {
	most := 0
	for _, n := range nodes {
		if n.Report == nil || n.Report.State == nil {
			continue
		}
		var there []document.NodeStatus
		sums := map[uint32]int{}
		for _, m := range nodes {
			if m.Report != nil && m.Report.State != nil && m.Report.State.At(n.Report.State.From) {
				there = append(there, m)
				sums[m.Report.State.Sum]++
			}
		}
		if len(sums) < 2 || len(there) <= most {
			continue
		}
		most, odd = len(there), nil
		for _, m := range there {
			if 2*sums[m.Report.State.Sum] <= len(there) {
				odd = append(odd, m.Name)
			}
		}
	}
	return odd, len(odd) < most
}
