package drain

import (
	"maps"
	"sync"
	"time"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// operatorDeadline applies the time of `skein node drain` to the addresses that have left this node
// before, and that may have no deadline of their own. The zero value is ready for any goroutine.
type operatorDeadline struct {
	mu sync.Mutex
	// mu guards the following.
	order state.Drained
	seen  time.Time // The order was first seen then. Its own time is from another host's clock.
}

// adjust returns the guard's state with the drains that the order has shortened. A zero order is
// none.
func (o *operatorDeadline) adjust(now time.Time, order state.Drained, guard vip.State) vip.State {
	o.mu.Lock()
	defer o.mu.Unlock()
	if order != o.order {
		o.order, o.seen = order, now
	}
	if order.Drain == 0 {
		return guard
	}
	guard.Parked = maps.Clone(guard.Parked)
	for name, p := range guard.Parked {
		if p.For+p.Left >= state.MaxDrain {
			p.Left = min(p.Left, max(0, order.Drain-now.Sub(o.seen)))
			guard.Parked[name] = p
		}
	}
	return guard
}
