package engine

import (
	"context"
	"fmt"
	"reflect"

	"github.com/skeinlb/skein/engine/internal/budget"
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
