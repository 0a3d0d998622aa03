package service

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/skeinlb/skein/internal/watch"
)

// CalmGC lets the heap of a process that serves grow to five times what lives in it, while that is
// some megabytes, before it is collected: the request path allocates nothing, and what the control
// plane allocates is little. What does allocate is TLS handshakes: after a crowd of them the
// process would keep their garbage until the next collection, which may be minutes away. So it is
// given back as soon as they are over: 5000 connections that wait take 50 MB then, and not 125.
func CalmGC(ctx context.Context) {
	percent := heap{}.gcPercent()
	debug.SetGCPercent(percent)
	go func() { // ends with ctx
		last, calm := readHeap(), 0
		var settled uint64 // This is the least live heap since the last recheck.
		var poll watch.Timer
		for {
			select {
			case <-poll.Again(giveBackEvery):
			case <-ctx.Done():
				return
			}
			now := readHeap()
			calm++
			if !now.calmSince(last) {
				calm = 0
			}
			idle := calm >= idleAfter && now.live < smallHeap
			recheck := calm == recheckAfter && now.hasOutgrown(settled)
			if now.worthGivingBack(last) || idle && percent != idlePercent || recheck {
				debug.FreeOSMemory()
				now = readHeap()
			}
			if recheck || now.live < settled {
				settled = now.live
			}
			p := now.gcPercent()
			if idle {
				p = idlePercent
			}
			if p != percent {
				percent = p
				debug.SetGCPercent(percent)
			}
			last = now
		}
	}()
}

// Bounds of giving back.
const (
	giveBackEvery = time.Second
	giveBackLeast = 16 << 20 // of garbage and free memory: less is not worth a collection
	giveBackCalm  = 1 << 20  // a second allocated at most: a collection for a busy process would only come again
)

// After idleAfter calm looks, a small heap grows only by idlePercent. That costs an idle process a
// few collections a minute, and saves it half of its memory.
const (
	idleAfter   = 10
	idlePercent = 50
	smallHeap   = 32 << 20
)

// recheckAfter is the number of calm looks after which a heap that has grown is collected again.
// The loops keep the encoders of a burst for up to 20 s, and the runtime would notice their end
// only after two minutes.
const recheckAfter = 25

// heap is what the runtime knows of the heap at one moment.
type heap struct {
	live    uint64 // after the last collection
	objects uint64 // now, with what has died since
	free    uint64 // held by the process all the same
	allocs  uint64 // in all
}

func readHeap() heap {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return heap{s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64(), s[3].Value.Uint64()}
}

// worthGivingBack says whether there is much to be gained and nobody is being kept from work.
func (h heap) worthGivingBack(last heap) bool {
	return h.calmSince(last) && h.objects+h.free > h.live+max(giveBackLeast, h.live/2) // a collection costs by what lives
}

// hasOutgrown reports whether the live heap is large, and much larger than it has been. So a large
// configuration alone causes no further collections.
func (h heap) hasOutgrown(settled uint64) bool {
	return h.live >= smallHeap && h.live > settled+max(giveBackLeast, settled/2)
}

func (h heap) calmSince(last heap) bool {
	return h.allocs-last.allocs < uint64(giveBackCalm*giveBackEvery/time.Second)
}

// gcPercent is how far the heap may grow beyond what lives in it. Five times a large configuration
// or a full cache would be gigabytes.
func (h heap) gcPercent() int {
	switch {
	case h.live < smallHeap:
		return 400
	case h.live < 64<<20:
		return 200
	}
	return 100
}
