package node

import (
	"context"
	"maps"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/node/internal/failover"
	"github.com/skeinlb/skein/state"
)

// seedWithin is how long after its start a node still takes the others' word for servers that it has not probed itself.
const seedWithin = 5 * time.Second

// coupleSeed: the other nodes' verdicts -> what this node's checks begin with. Its own first probe outranks them.
func (n *Node) coupleSeed(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, seedWithin)
	defer cancel()
	n.cluster.Members().Each(ctx, func(members []cluster.Member) {
		down := n.opts.Inherited.State().Verdicts() // again: seeds replace those before them, and the checks may not have their servers yet
		maps.Copy(down, seeds(members, n.conf.Name, n.machine.Views().Get()))
		n.plane.Seed(down)
	})
}

// seeds says down for a server that most of the other living balancers find down.
func seeds(members []cluster.Member, self string, v *state.View) map[healthcheck.Key]bool {
	if v.Config == nil {
		return nil
	}
	votes, voters := map[string]int{}, 0
	for _, m := range members {
		if m.Name == self || !m.Alive || len(m.Meta) == 0 || m.Role == state.Witness { // which checks nothing
			continue
		}
		voters++
		for _, k := range failover.ReadSummary(m.Meta).Down {
			votes[k]++
		}
	}
	down := map[healthcheck.Key]bool{}
	for _, t := range healthcheck.Targets(v.Config) {
		if 2*votes[t.Key.String()] > voters {
			down[t.Key] = false
		}
	}
	return down
}
