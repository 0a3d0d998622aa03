package failover

import (
	"maps"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/state"
)

// summaryCache is readSummaries for a caller that mostly passes the same values again. Neither a
// view nor a list of members changes after it was published.
type summaryCache struct {
	view    *state.View
	members []cluster.Member
	read    map[string]Summary
}

func (c *summaryCache) get(v *state.View, members []cluster.Member) map[string]Summary {
	same := len(members) == len(c.members) && (len(members) == 0 || &members[0] == &c.members[0])
	if v != c.view || !same {
		*c = summaryCache{v, members, readSummaries(v, members)}
	}
	return maps.Clone(c.read)
}
