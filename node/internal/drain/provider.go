package drain

import (
	"maps"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// providerDrains lets the drain of a provider's address begin when the provider has moved it. Until
// then all clients still come to this node. The zero value is ready for any goroutine.
type providerDrains struct {
	mu sync.Mutex
	// mu guards the following.
	moved map[string]vip.Parking // each VIP's parking when its address was first seen to be gone
}

// adjust returns the guard's state with the true ends of the drains. The guard parks a provider's
// address for document.ProviderWait and the drain, so the unused part of that wait is taken off.
func (d *providerDrains) adjust(view *state.View, guard vip.State, receives func(vip string) bool) vip.State {
	d.mu.Lock()
	defer d.mu.Unlock()
	moved := map[string]vip.Parking{}
	guard.Parked = maps.Clone(guard.Parked)
	for name, p := range guard.Parked {
		// A guard of 0.4.0 uses a short time of its own until it has the placement. Then drain < 0.
		drain := p.For + p.Left - document.ProviderWait
		if drain <= 0 || !vipstate.HasProvider(view, name) || receives(name) {
			continue
		}
		first, known := d.moved[name]
		if !known || first.Epoch != p.Epoch {
			first = p
		}
		moved[name] = first
		p.Left = min(p.Left, max(0, max(drain, minParked)-(p.For-first.For)))
		guard.Parked[name] = p
	}
	d.moved = moved
	return guard
}

// effectiveState returns the guard's state as it applies to this node's connections.
func (d *Drainer) effectiveState(guard vip.State, shares map[string]vipstate.Share) vip.State {
	if d.Receives != nil {
		guard = d.providers.adjust(d.Views.Get(), guard, d.Receives)
	}
	guard = d.deadline.adjust(time.Now(), d.Views.Get().Drained[d.Node], guard)
	guard = withShares(guard, shares, time.Now())
	if d.CheckLimit != nil {
		guard = d.failedCheck.adjust(time.Now(), d.CheckLimit, guard, d.Receives)
	}
	return guard
}
