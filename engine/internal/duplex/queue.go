package duplex

import "sync"

// capacity is how many bytes can wait in each direction.
const capacity = 256 << 10

// chunkSize leaves room for the other fields of a chunk in an allocation of 18 KiB. A frame of
// HTTP/2 fits.
const chunkSize = 18<<10 - 64

type chunk struct {
	next *chunk
	r, w int // buf[r:w] waits.
	buf  [chunkSize]byte
}

var chunks = sync.Pool{New: func() any { return new(chunk) }}

// queue is one direction. It has chunks only while bytes wait.
type queue struct {
	first, last *chunk
	length      int
	full        bool // The writer waits for room.
	ended       bool // Nothing more is written.
}

// put adds what there is room for. wake reports that the reader may be waiting for it. put takes
// over spare, which may be nil, and uses it before it allocates.
func (q *queue) put(b []byte, spare *chunk) (n int, wake bool) {
	n = min(len(b), capacity-q.length)
	wake = q.length == 0 && n > 0
	q.full = q.full || n < len(b)
	q.length += n
	for b = b[:n]; len(b) > 0; {
		if q.last == nil || q.last.w == chunkSize {
			q.extend(spare)
			spare = nil
		}
		k := copy(q.last.buf[q.last.w:], b)
		q.last.w += k
		b = b[k:]
	}
	if spare != nil {
		chunks.Put(spare)
	}
	return n, wake
}

// extend appends c, or a new chunk if c is nil.
func (q *queue) extend(c *chunk) {
	if c == nil {
		c = chunks.Get().(*chunk)
	}
	if q.last == nil {
		q.first = c
	} else {
		q.last.next = c
	}
	q.last = c
}

// take moves bytes into b. wake reports that the writer waits for the room.
func (q *queue) take(b []byte) (n int, wake bool) {
	for c := q.first; c != nil && n < len(b); c = q.first {
		k := copy(b[n:], c.buf[c.r:c.w])
		n += k
		c.r += k
		if c.r == c.w {
			q.first = c.next
			c.next, c.r, c.w = nil, 0, 0
			chunks.Put(c)
		}
	}
	if q.first == nil {
		q.last = nil
	}
	q.length -= n
	wake, q.full = q.full, false
	return n, wake
}
