package drain

import (
	"maps"
	"time"

	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/vip"
)

// The packets of a VIP are steered by one part at a time: by the director while the VIP has a
// share on this node, and otherwise by the rules of this package. This file is the only place
// that decides between them.

// withoutShares returns the guard's state as the forwarding rules see it. They know no interface
// for a VIP that the director steers, and so leave its packets alone.
func withoutShares(guard vip.State, shares map[string]vipstate.Share) vip.State {
	guard.Interfaces, guard.Parked = maps.Clone(guard.Interfaces), maps.Clone(guard.Parked)
	for name := range shares {
		delete(guard.Interfaces, name)
		delete(guard.Parked, name)
	}
	return guard
}

// withShares returns the guard's state as the connections see it. A share that takes new flows is
// like a held VIP, and one that drains is like a parked VIP, wherever the address is held.
func withShares(guard vip.State, shares map[string]vipstate.Share, now time.Time) vip.State {
	if len(shares) == 0 {
		return guard
	}
	held, parked := map[string]vip.Holding{}, map[string]vip.Parking{}
	maps.Copy(held, guard.Held)
	maps.Copy(parked, guard.Parked)
	for name, s := range shares {
		switch {
		case !s.Serves:
		case s.Leaving.IsZero():
			held[name] = vip.Holding{}
			delete(parked, name)
		default:
			parked[name] = vip.Parking{Planned: true, For: now.Sub(s.Leaving), Left: max(0, s.Deadline.Sub(now))}
			delete(held, name)
		}
	}
	guard.Held, guard.Parked = held, parked
	return guard
}
