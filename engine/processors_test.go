package engine

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

func TestAProcessHasOneProcessorUpToHalfOfACore(t *testing.T) {
	const us, ms = time.Microsecond, time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		var has atomic.Int64
		var used watch.Value[usage]
		p := &processors{all: 6, measure: make(chan struct{}, 1)}
		p.set = func(n int) int { return int(has.Swap(int64(n))) }
		p.widen()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go p.run(ctx, used.Get)
		for _, step := range []struct {
			name  string
			perMs usage
			lasts time.Duration
			want  int64
		}{
			{"a short rest", usage{}, 900 * ms, 6},
			{"a rest", usage{}, 300 * ms, 1},
			{"moderate load", usage{450 * us, 400 * us, 4}, 5000 * ms, 1},
			{"a short burst", usage{ms, ms, 4}, 20 * ms, 1},
			{"light load", usage{100 * us, 100 * us, 1}, 1000 * ms, 1},
			{"saturation", usage{ms, ms, 4}, 60 * ms, 6},
			{"moderate load after it", usage{450 * us, 400 * us, 4}, 5000 * ms, 6},
			{"less load", usage{350 * us, 300 * us, 3}, 1400 * ms, 1},
			{"work outside the loops", usage{cpu: 700 * us}, 400 * ms, 6},
			{"a second rest", usage{}, 1400 * ms, 1},
			{"a loop that waits for a core", usage{300 * us, 900 * us, 2}, 400 * ms, 6},
			{"a third rest", usage{}, 1400 * ms, 1},
			{"many small events", usage{200 * us, 200 * us, 7}, 400 * ms, 6},
			{"a last rest", usage{}, 1400 * ms, 1},
		} {
			for range step.lasts / ms {
				time.Sleep(ms)
				u, add := used.Get(), step.perMs
				used.Set(usage{u.cpu + add.cpu, u.busy + add.busy, u.iterations + add.iterations})
				for range add.iterations {
					p.mayKeep()
				}
			}
			synctest.Wait()
			if got, keeps := has.Load(), p.mayKeep(); got != step.want || keeps != (got > 1) {
				t.Errorf("after %s: %d processors, want %d; a loop may keep one: %v", step.name, got, step.want, keeps)
			}
		}
		p.demand()
		for _, want := range []int64{6, 1} {
			time.Sleep(processorsRest - watch.Tick)
			if got := has.Load(); got != want {
				t.Errorf("after a demand: %d processors, want %d", got, want)
			}
		}
		cancel()
		synctest.Wait()
		if has.Load() != 6 {
			t.Errorf("after the end: %d processors", has.Load())
		}
	})
}
