package engine

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"sync/atomic"

	"github.com/skeinlb/skein/engine/internal/budget"
	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/spool"
	"github.com/skeinlb/skein/engine/proxy"
)

// Governed returns the engine as its budget of memory sees it.
func (e *Engine) Governed(ctx context.Context) budget.Engine { return governed{e, ctx} }

// CheckBuffers returns an error if a stopped engine still counts the bytes of a request, or has
// taken a buffer back twice.
func (e *Engine) CheckBuffers() error {
	seen := map[uintptr]bool{}
	for _, w := range e.workers {
		group := reflect.ValueOf(w).Elem().FieldByName("group")
		if n := group.FieldByName("gathered").Int(); n != 0 {
			return fmt.Errorf("loop %d counts %d bytes of requests", w.ID(), n)
		}
		if n := group.FieldByName("Questions").Elem().FieldByName("n").FieldByName("v").Int(); n != 0 {
			return fmt.Errorf("%d questions count as open", n)
		}
		for _, class := range group.FieldByName("Buffers").FieldByName("unused").Seq2() {
			for _, buffer := range class.Seq2() {
				if seen[buffer.Pointer()] {
					return fmt.Errorf("loop %d has taken a buffer back twice", w.ID())
				}
				seen[buffer.Pointer()] = true
			}
		}
	}
	return nil
}

// ShrinkBounds gives the loops bounds that ordinary requests reach.
func (e *Engine) ShrinkBounds() {
	e.mu.Lock()
	defer e.mu.Unlock()
	files := spool.NewKind(128<<10, 2, 1<<30)
	_ = e.each(func(w *proxy.Worker) error { // It fails only if the engine has ended.
		field := reflect.ValueOf(w).Elem().FieldByName("group").FieldByName("Bounds")
		*(*exchange.Bounds)(field.Addr().UnsafePointer()) = exchange.Bounds{
			Gathered: 30_000, AllGathered: 50_000, Uploads: files, Responses: files, Encoders: 2, ScriptLookups: 1,
		}
		return nil
	})
}

// BoundCompressed limits the store of compressed bodies, as the budget of memory does.
func (e *Engine) BoundCompressed(bytes int64) int64 {
	return governed{Engine: e}.BoundCompressed(bytes)
}

// SpoilReleasedBuffers makes the loops overwrite each buffer that they take back, so that a later
// read shows in the traffic. The result counts those that are longer than any class.
func (e *Engine) SpoilReleasedBuffers() *atomic.Int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	long, pattern := new(atomic.Int64), bytes.Repeat([]byte("released"), 1024)
	_ = e.each(func(w *proxy.Worker) error { // It fails only if the engine has ended.
		field := reflect.ValueOf(w).Elem().FieldByName("group").FieldByName("Buffers").FieldByName("released")
		*(*func([]byte))(field.Addr().UnsafePointer()) = func(b []byte) {
			if len(b) > 2*exchange.LargeBuffer {
				long.Add(1)
			}
			for len(b) > 0 {
				b = b[copy(b, pattern):]
			}
		}
		return nil
	})
	return long
}
