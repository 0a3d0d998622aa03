package engine

import (
	"slices"

	"github.com/skeinlb/skein/engine/plan"
)

// CompressionStats describes the store of bodies that are compressed once.
type CompressionStats struct {
	Used   int64  // bytes
	Reused uint64 // responses that got a stored body, since the engine began
}

func (e *Engine) compressionStats() CompressionStats {
	st := CompressionStats{Used: e.shared.Once.Used()}
	for _, w := range e.workers {
		st.Reused += w.Reused()
	}
	return st
}

// dropUnusedBodies gives the store's memory back if p compresses nothing.
func (e *Engine) dropUnusedBodies(p *plan.Plan) {
	if !slices.ContainsFunc(p.Frontends, func(f *plan.Frontend) bool { return f.Compresses }) {
		e.shared.Once.Clear()
	}
}
