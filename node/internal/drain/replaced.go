package drain

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// resetReplaced ends those of this node's connections whose clients have reconnected to the holder
// from the same port, as after they gave up during a pause. No packet reaches such a connection any
// more, and it would swallow those of the new one when the VIP returns.
func (d *Drainer) resetReplaced(view *state.View, guard vip.State, reported time.Time, own []flow) {
	for node, peer := range guard.Peers {
		for _, name := range peer.Held {
			parking, parked := guard.Parked[name]
			if _, held := guard.Held[name]; held || !parked || !peer.Alive {
				continue
			}
			// A list from before the move may be from before the holder's last crash.
			replaced := d.peerFlows.common(node, own, reported.Add(-parking.For))
			if len(replaced) == 0 {
				continue
			}
			count, err := d.sockets.ResetIf(vipstate.Addresses(view, name), func(f vip.Flow) bool {
				_, found := slices.BinarySearchFunc(replaced, flowOf(f), compareFlows)
				return found
			})
			d.Log.Debug("replaced connections reset", "vip", name, "connections", count, "err", err)
		}
	}
}
