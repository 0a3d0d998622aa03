package engine

import (
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/proxy"
)

// Sharing is the side of an engine with which a node makes limits count over its cluster.
type Sharing struct{ e *Engine }

// Share has prepare called with each plan before it comes into force. It is called before the first
// Apply, and prepare must not call the engine except for the methods of Sharing.
func (e *Engine) Share(prepare func(*plan.Plan)) Sharing {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.preparePlan = prepare
	return Sharing{e}
}

// Now returns the time as the accounts of limits have it, in nanoseconds.
func (s Sharing) Now() int64 { return s.e.now() }

// SharesChanged closes the unused connections that exceed the shares of these servers, and lets the
// clients that wait use shares that have grown.
func (s Sharing) SharesChanged(servers []*plan.Server) {
	s.e.tell(func(w *proxy.Worker) {
		for _, server := range servers {
			w.Trim(server)
		}
		w.Rouse()
	})
}
