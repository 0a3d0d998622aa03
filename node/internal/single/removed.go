package single

import (
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
)

// removals remembers the balancers that have just left the cluster. Such a node may still run. It
// learns of no further choice, so its connections stay open until its lease ends.
type removals struct {
	members []state.Node
	at      map[string]time.Time
}

// leased takes the present members, and returns the removed balancers that may still have a lease.
func (r *removals) leased(now time.Time, members []state.Node) []string {
	if r.at == nil {
		r.at = map[string]time.Time{}
	}
	for _, was := range r.members {
		stays := slices.ContainsFunc(members, func(n state.Node) bool { return n.Name == was.Name })
		if !stays && was.Role == state.Balancer {
			r.at[was.Name] = now
		}
	}
	r.members = members
	maps.DeleteFunc(r.at, func(_ string, at time.Time) bool { return now.Sub(at) >= lease+margin })
	return slices.Sorted(maps.Keys(r.at))
}
