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
	slot, mark := s.slotOf(hash, now)
	was := slot.Load()
	count := uint32(1)
	if was/storeAt*storeAt == mark {
		count += was % storeAt
	}
	return slot.CompareAndSwap(was, mark+count%storeAt) && count == storeAt
}

// slotOf returns the slot of a key, and what it has with a count of 0.
func (s *sightings) slotOf(hash uint64, now int64) (slot *atomic.Uint32, mark uint32) {
	// Each period has other hashes. That ends old counts, and separates keys that shared a slot.
	const golden = 0x9e3779b97f4a7c15
	hash = (hash + uint64(now/int64(sightingPeriod))) * golden
	return &s[(hash>>32)%sightingSlots], uint32(hash) / storeAt * storeAt
}

// maxTimeouts is how many comparisons in a row may be given up before only every eighth response
// is compared. A body that always arrives slowly would otherwise always be held back in vain.
const maxTimeouts = storeAt - 1

// timeouts counts those, in slots of the same form.
type timeouts struct{ slots sightings }

// count returns the slot of a key, and its count.
func (t *timeouts) count(hash uint64, now int64) (slot *atomic.Uint32, mark, count uint32) {
	slot, mark = t.slots.slotOf(hash, now)
	if was := slot.Load(); was/storeAt*storeAt == mark {
		count = was % storeAt
	}
	return slot, mark, count
}

func (t *timeouts) note(hash uint64, now int64) {
	slot, mark, count := t.count(hash, now)
	slot.Store(mark + min(count+1, maxTimeouts))
}
