package service

import (
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

func TestMemoryIsGivenBackWhenACrowdIsOver(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct {
		name      string
		last, now heap
		want      bool
	}{
		{"a crowd is over", heap{30 * mb, 90 * mb, 2 * mb, 900 * mb}, heap{30 * mb, 90 * mb, 2 * mb, 900 * mb}, true},
		{"a crowd is there", heap{30 * mb, 40 * mb, 2 * mb, 900 * mb}, heap{30 * mb, 90 * mb, 2 * mb, 950 * mb}, false},
		{"nothing to gain", heap{30 * mb, 31 * mb, 2 * mb, 900 * mb}, heap{30 * mb, 31 * mb, 2 * mb, 900 * mb}, false},
		{"collected and kept", heap{30 * mb, 90 * mb, 2 * mb, 900 * mb}, heap{30 * mb, 31 * mb, 61 * mb, 900 * mb}, true},
		{"just given back", heap{30 * mb, 90 * mb, 2 * mb, 900 * mb}, heap{50 * mb, 51 * mb, 1 * mb, 900 * mb}, false},
	} {
		if got := c.now.worthGivingBack(c.last); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
	if h := readHeap(); h.objects == 0 || h.allocs < h.objects {
		t.Errorf("the runtime says %+v", h)
	}
}

func TestALargeHeapAtMostDoubles(t *testing.T) {
	for live := uint64(1 << 20); live < 1<<33; live += live / 4 {
		if growth := live * uint64(heap{live: live}.gcPercent()) / 100; growth > max(live, 128<<20) {
			t.Errorf("a heap of %d MiB may grow by %d MiB", live>>20, growth>>20)
		}
	}
}

func TestAnIdleProcessLetsItsHeapGrowLess(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	synctest.Test(t, func(t *testing.T) {
		CalmGC(t.Context())
		if got := debug.SetGCPercent(400); got != 400 {
			t.Errorf("at the start: got %d %%, want 400", got)
		}
		time.Sleep(3 * idleAfter * giveBackEvery)
		if got := debug.SetGCPercent(100); got != idlePercent {
			t.Errorf("when idle: got %d %%, want %d", got, idlePercent)
		}
	})
}

func TestWhatABurstKeepsForAWhileIsGivenBackSoonAfter(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	synctest.Test(t, func(t *testing.T) {
		CalmGC(t.Context())
		encoders := make([]byte, 3*smallHeap)
		runtime.GC()
		time.Sleep(20 * time.Second)
		runtime.KeepAlive(encoders)
		time.Sleep(10 * time.Second)
		if live := readHeap().live; live >= smallHeap {
			t.Errorf("%d MiB count as live", live>>20)
		}
	})
	if (heap{live: 500 << 20}).hasOutgrown(400 << 20) {
		t.Error("a large heap that has hardly grown is collected again")
	}
}
