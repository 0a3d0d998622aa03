package once

import (
	"bytes"
	"sync/atomic"

	"github.com/skeinlb/skein/engine/internal/cache"
	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/message"
)

// State is what a response does with the store.
type State uint8

// A response begins Unrelated, Copying or Comparing. Only Comparing leads to the last two states.
const (
	Unrelated State = iota // It is compressed as if there were no store.
	Copying                // It is compressed, and stored.
	Comparing              // It has equalled a stored body so far.
	Replaying              // It is compressed after all. Next returns the bytes that were equal.
	Sending                // It has equalled a stored body. Next returns the compressed bytes.
)

// Body is the part of the store in one response. The zero value is Unrelated.
type Body struct {
	state  State
	key    key
	store  *Store
	bodies *cache.Cache  // It has object, even if the store has been cleared since.
	object *cache.Object // on loan
	at     cache.Reader
	left   int64 // So many bytes are still to come from the server, or from Next.

	timeouts *atomic.Uint32 // A hit clears this count; nil: The key has none.
}

// Open begins a response whose plain body has that length. now is in nanoseconds. b must be
// Unrelated, and the caller closes it.
func (b *Body) Open(s *Store, r Resource, length int64, c coding.Coding, now int64) {
	if length <= 0 || length > maxBody {
		return
	}
	*b = Body{key: keyOf(r, length, c), store: s, bodies: s.bodies.Load(), left: length}
	k := b.key.inCache()
	if b.bodies != nil {
		slot, _, count := s.timeouts.count(k.Hash, now)
		if count == maxTimeouts && !s.sightings.note(k.Hash, now) {
			return
		}
		if count > 0 {
			b.timeouts = slot
		}
		b.object = b.bodies.Find(k, cache.Asked{})
	}
	switch {
	case b.object != nil:
		b.state = Comparing
	case s.sightings.note(k.Hash, now):
		b.beginCopy(s.open())
	}
}

// beginCopy makes b Copying into bodies, which may be nil, if there is room.
func (b *Body) beginCopy(bodies *cache.Cache) {
	if bodies == nil || !b.store.reserve(b.left) {
		return
	}
	b.state, b.bodies = Copying, bodies
	b.object = bodies.Begin(b.key.inCache(), cache.Asked{}, &message.Response{}, cache.Life{}, nil)
	if b.object == nil {
		b.Close()
	}
}

// State returns the present state of b.
func (b *Body) State() State { return b.state }

// Copy takes the next plain bytes if b is Copying. It closes b if they do not fit.
func (b *Body) Copy(data []byte) {
	if b.state != Copying {
		return
	}
	b.left -= int64(len(data))
	if b.left < 0 || !b.add(data, b.left) {
		b.Close()
	}
}

// Keep ends the plain bytes if b is Copying. It stores them with all that an encoder has made of
// them, and closes b.
func (b *Body) Keep(compressed []byte) {
	if b.state != Copying {
		return
	}
	if b.left == 0 && b.add(compressed, 0) {
		b.bodies.Whole(b.object)
		b.bodies.Add(b.object, cache.Asked{}, 0) // With moment 0, it fails once Clear has begun.
	}
	b.Close()
}

// add appends data, which so many more bytes will follow. It reports whether there was room.
func (b *Body) add(data []byte, more int64) bool {
	for len(data) > 0 {
		n := min(b.bodies.Ready(b.object, int64(len(data))+more), len(data))
		if n == 0 {
			return false
		}
		b.bodies.Append(b.object, data[:n])
		data = data[n:]
	}
	return true
}

// Compare takes the next plain bytes while b is Comparing, and last marks the end of the body.
// After a difference, b is Replaying what came before data, and the stored body is removed.
func (b *Body) Compare(data []byte, last bool) {
	left := b.left - int64(len(data))
	equal := left == 0 || left > 0 && !last
	for equal && len(data) > 0 {
		stored := b.bodies.Next(b.object, &b.at, len(data))
		equal, data = bytes.Equal(stored, data[:len(stored)]), data[len(stored):]
	}
	switch {
	case !equal:
		b.bodies.Remove(b.object)
		b.replay()
	case last:
		b.state, b.left = Sending, b.object.Size()-b.key.length()
		if b.timeouts != nil {
			b.timeouts.Store(0)
		}
		b.noteUse()
	default:
		b.left = left
	}
}

// TimeOut gives up Comparing for a slow server, and leaves the stored body to other responses.
func (b *Body) TimeOut(now int64) {
	b.store.timeouts.note(b.key.inCache().Hash, now)
	b.replay()
}

func (b *Body) replay() {
	b.state, b.at, b.left = Replaying, cache.Reader{}, b.key.length()-b.left
}

// Has reports whether b is in state s, and Next has bytes to return.
func (b *Body) Has(s State) bool { return b.state == s && b.left > 0 }

// Next returns at most so many bytes while b is Replaying or Sending. They are valid until Close.
func (b *Body) Next(most int) []byte {
	data := b.bodies.Next(b.object, &b.at, int(min(int64(most), b.left)))
	b.left -= int64(len(data))
	return data
}

// Close gives back what b has on loan, and makes it Unrelated.
func (b *Body) Close() {
	if b.state == Copying {
		b.store.copying.Add(-b.key.length())
	}
	if b.object != nil {
		b.bodies.Release(b.object)
	}
	b.state, b.bodies, b.object = Unrelated, nil, nil
}
