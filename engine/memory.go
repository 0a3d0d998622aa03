package engine

import (
	"context"
	"time"

	"github.com/skeinlb/skein/engine/internal/budget"
	"github.com/skeinlb/skein/engine/proxy"
)

// MemoryStats describes the budget of memory. It is zero for an engine without one.
type MemoryStats struct {
	Budget, Used int64
	Refused      uint64    // So many requests and connections were refused or closed to keep it.
	Short        time.Time // At this time heavy clients were refused last.
}

// MemoryBudget returns the bytes that an engine with these options may use now, or 0 for any number.
func (o Options) MemoryBudget() int64 {
	if !o.Budgeted {
		return 0
	}
	return budget.This(o.Memory).Budget()
}

func (e *Engine) memoryStats() MemoryStats {
	if e.governor == nil {
		return MemoryStats{}
	}
	s := e.governor.Status()
	return MemoryStats{Budget: s.Budget, Used: s.Used, Refused: s.Refused, Short: s.Short}
}

// governed is the engine as its budget sees it. It implements budget.Engine.
type governed struct {
	*Engine
	ctx context.Context
}

// onLoops runs f on each loop, and reports whether all have done so. It does not take the engine's
// mutex, so that a slow change of the configuration delays no relief.
func (g governed) onLoops(f func(i int, w *proxy.Worker)) bool {
	done := make(chan struct{}, len(g.workers))
	for i, w := range g.workers {
		if !post(w, func() { f(i, w); done <- struct{}{} }) {
			return false
		}
	}
	for range g.workers {
		select {
		case <-done:
		case <-g.ctx.Done():
			return false
		}
	}
	return true
}

func (g governed) Holders() (all []budget.Holder) {
	found := make([][]budget.Holder, len(g.workers))
	if !g.onLoops(func(i int, w *proxy.Worker) { found[i] = w.Holders() }) {
		return nil
	}
	for _, own := range found {
		all = append(all, own...)
	}
	return all
}

// So many connections are closed before the loops serve others again, or fewer if they hold
// shedBytes: a large one has many streams, each with a connection to a server.
const (
	shedBatch = 128
	shedBytes = 32 << 20
)

func (g governed) Shed(chosen []budget.Holder) {
	for len(chosen) > 0 {
		n := 0
		for held := int64(0); n < min(len(chosen), shedBatch) && held < shedBytes; n++ {
			held += chosen[n].Bytes
		}
		batch := chosen[:n]
		chosen = chosen[n:]
		g.onLoops(func(i int, _ *proxy.Worker) {
			for _, h := range batch {
				if h.Loop == i {
					h.Conn.Shed(h.Serial)
				}
			}
		})
	}
}

// Clients counts connections to servers too, because one client of HTTP/2 or HTTP/3 can have many.
func (g governed) Clients() (n int64) {
	for _, w := range g.workers {
		n += w.Descriptors()
	}
	return n
}

func (g governed) Trim() { g.onLoops(func(_ int, w *proxy.Worker) { w.DropSpares() }) }

func (g governed) Bound(cache, handshakes int64) (cached int64) {
	g.shared.Handshakes.Bound(handshakes)
	if c := g.shared.Cache.Load(); c != nil {
		return c.Bound(cache)
	}
	return 0
}

func (g governed) BoundCompressed(bytes int64) int64 { return g.shared.Once.Bound(bytes) }
