// Package once keeps compressed bodies, so that the same script is not compressed for every client.
//
// A stored body has its plain bytes, followed by the compressed ones. A client gets the compressed
// bytes only after its own response has proved equal to the plain ones. So nothing is ever
// invalidated, and a key only says where to look. The package knows neither loops nor messages.
package once

import (
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine/internal/cache"
)

// Bounds of a Store.
const (
	maxBody   = 4 << 20
	maxMemory = 32 << 20

	// Bodies that are being copied take at most one part in so many of the memory. A copy lasts as
	// long as its client reads, and cannot be evicted, so slow clients could displace all else.
	copyShare = 4
)

// Store has the bodies of all loops. Any goroutine may call its methods. The zero value is ready,
// and maps no memory before it copies a body.
type Store struct {
	// BeforeWork is called before a long computation. It may be nil, and is set before first use.
	BeforeWork func()

	bodies    atomic.Pointer[cache.Cache]
	withheld  atomic.Int64 // the part of maxMemory that Bound forbids
	copying   atomic.Int64 // the sum of the lengths of the bodies that are Copying
	improver  improver
	sightings sightings
	timeouts  timeouts
}

// Bound lets s use at most so many bytes from now on, and returns how many it occupies. A body that
// a client is reading stays until a later call.
func (s *Store) Bound(most int64) int64 {
	s.withheld.Store(maxMemory - min(max(most, 0), maxMemory))
	if c := s.bodies.Load(); c != nil {
		return c.Bound(max(most, 1)) // To a cache, 0 means no bound.
	}
	return 0
}

// Used returns the bytes that the bodies take.
func (s *Store) Used() int64 {
	if c := s.bodies.Load(); c != nil {
		return c.Totals().Used
	}
	return 0
}

// Clear removes all bodies, and ends the work on them. The memory goes back to the kernel when the
// last response has stopped reading it. It is no work for a loop.
func (s *Store) Clear() {
	if c := s.bodies.Swap(nil); c != nil {
		c.Close()
	}
	s.improver.wait()
}

// reserve reports whether a body of that length may be copied now. If so, it counts in s.copying.
func (s *Store) reserve(length int64) bool {
	if s.copying.Add(length) > (maxMemory-s.withheld.Load())/copyShare {
		s.copying.Add(-length)
		return false
	}
	return true
}

// open returns the bodies, or nil if there is no memory for them.
func (s *Store) open() *cache.Cache {
	if s.bodies.Load() == nil && !limitsMappings() {
		c, err := cache.New(maxMemory)
		if err == nil && !s.bodies.CompareAndSwap(nil, c) { // Another loop was faster.
			c.Close()
		}
	}
	return s.bodies.Load()
}

// limitsMappings reports whether the process has a limit on its data. That counts the whole mapping
// of a store, also what Bound has given back, so the heap could run out first.
func limitsMappings() bool {
	var data unix.Rlimit
	return unix.Getrlimit(unix.RLIMIT_DATA, &data) == nil && data.Cur != unix.RLIM_INFINITY
}
