package engine

import "github.com/skeinlb/skein/internal/config"

// SetSplits puts the shares of splits in force, in the present plan and in each later one from its
// first request on. The engine keeps states, which the caller must not change.
func (e *Engine) SetSplits(states []config.SplitState) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.splits = states
	e.plan.Load().SetSplits(states)
}

// Usable reports whether a backend could serve a new client now.
func (e *Engine) Usable(backend string) bool {
	b := e.plan.Load().Backend(backend)
	return b != nil && (b.Files != nil || b.AcceptsConnections())
}
