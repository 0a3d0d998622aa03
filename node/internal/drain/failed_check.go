package drain

import (
	"maps"
	"sync"
	"time"

	"github.com/skeinlb/skein/vip"
)

// checkDeadline ends the drains of a host whose check fails. Its daemon may keep connections open
// and refuse their requests, as a demoted database does. Only this host has its checks, so the
// leader cannot set that deadline. The zero value is ready for any goroutine.
type checkDeadline struct {
	mu sync.Mutex
	// mu guards the following.
	since map[string]time.Time // by VIP: when it was first seen to drain while a check failed
}

// adjust returns the guard's state with no drain longer than its limit, which is zero while its checks
// pass. The time does not run while a provider still sends new clients here. receives may be nil.
func (c *checkDeadline) adjust(now time.Time, limitOf func(vip string) time.Duration, guard vip.State, receives func(vip string) bool) vip.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := map[string]time.Time{}
	guard.Parked = maps.Clone(guard.Parked)
	for name, p := range guard.Parked {
		limit := limitOf(name)
		if limit == 0 || receives != nil && receives(name) {
			continue
		}
		began, known := c.since[name]
		if !known {
			began = now
		}
		since[name] = began
		p.Left = min(p.Left, max(0, limit-now.Sub(began)))
		guard.Parked[name] = p
	}
	c.since = since
	return guard
}
