package node

import (
	"context"

	"github.com/skeinlb/skein/state"
)

// coupleHistory: what somebody has changed -> this node's log, wherever it was asked for. Who can rewrite the log of one node cannot hide it from the
// others.
func (n *Node) coupleHistory(ctx context.Context) {
	told := lastChange(n.machine.Views().Get())
	n.machine.Views().Each(ctx, func(v *state.View) {
		for _, p := range v.History {
			if p.Index > told {
				what, _ := v.Withhold(p)
				n.log.Info("changed", "what", what, "who", p.By, "index", p.Index, "why", p.Why)
			}
		}
		told = max(told, lastChange(v))
	})
}

// lastChange is the index of the newest entry of the history.
func lastChange(v *state.View) uint64 {
	if len(v.History) == 0 {
		return 0
	}
	return v.History[len(v.History)-1].Index
}
