package once

import (
	"sync/atomic"
	"time"
)

// A body is copied at every storeAt-th miss within one sightingPeriod. So a crawler stores nothing,
// however often it returns, and a body that is never reused pays for one copy in storeAt responses.
const (
	storeAt        = 8
	sightingPeriod = 10 * time.Minute
	sightingSlots  = 1 << 14
)

// sightings counts the recent misses of keys. A slot has a part of a key's hash, and in its lowest
// bits a count below storeAt. A new key takes the slot from the one before.
type sightings [sightingSlots]atomic.Uint32

// note counts a miss at a time in nanoseconds, and reports whether the body is to be copied. A
// count that two loops write at once may be lost, which only delays the copy.
func (s *sightings) note(hash uint64, now int64) bool {
	// Each period has other hashes. That ends old counts, and separates keys that shared a slot.
	const golden = 0x9e3779b97f4a7c15
	hash = (hash + uint64(now/int64(sightingPeriod))) * golden
	slot, mark := &s[(hash>>32)%sightingSlots], uint32(hash)/storeAt*storeAt
	was := slot.Load()
	count := uint32(1)
	if was/storeAt*storeAt == mark {
		count += was % storeAt
	}
	return slot.CompareAndSwap(was, mark+count%storeAt) && count == storeAt
}
