package traces

import (
	"encoding/binary"
	"sync/atomic"
)

// Kind is a span's side of a request, with OTLP's numbers.
type Kind uint8

const (
	Server Kind = 2 // a request as its client sees it
	Client Kind = 3 // an attempt at a server
)

// Bounds of what a loop has on its way.
const (
	blockSize = 32 << 10
	maxSpan   = 16 << 10
)

// Ring is one loop's spans on their way to the sender. All belongs to the loop but Dropped.
type Ring struct {
	to      *Sender
	span    []byte // the one that is being written
	block   []byte // whole ones, as fields of OTLP's ScopeSpans
	spans   int    // in block
	Dropped atomic.Uint64
}

// Settings returns what is in force; nil: nothing is traced.
func (r *Ring) Settings() *Settings { return r.to.settings.Load() }

// Begin begins a span; End ends it. Its times are in nanoseconds since 1970.
func (r *Ring) Begin(c *Context, parent [8]byte, kind Kind, name []byte, from, to int64) {
	if r.span == nil {
		r.span = make([]byte, 0, maxSpan)
	}
	b := appendBytes(r.span[:0], 1, c.Trace[:])
	b = appendBytes(b, 2, c.Span[:])
	if parent != [8]byte{} {
		b = appendBytes(b, 4, parent[:])
	}
	b = appendBytes(b, 5, name)
	b = append(b, 6<<3, byte(kind))
	b = binary.LittleEndian.AppendUint64(append(b, 7<<3|1), uint64(from))
	r.span = binary.LittleEndian.AppendUint64(append(b, 8<<3|1), uint64(max(from, to)))
}

// Text adds an attribute whose value is ASCII; an empty one is left out.
func Text[T string | []byte](r *Ring, key string, v T) {
	if len(v) == 0 || len(r.span)+len(v)+len(key)+32 > maxSpan {
		return
	}
	value := 1 + sizeOf(len(v)) + len(v)
	b := binary.AppendUvarint(append(r.span, 9<<3|2), uint64(1+sizeOf(len(key))+len(key)+1+sizeOf(value)+value))
	b = appendBytes(b, 1, key)
	b = binary.AppendUvarint(append(b, 2<<3|2), uint64(value))
	r.span = appendBytes(b, 1, v)
}

// Number adds an attribute.
func (r *Ring) Number(key string, n uint64) {
	if len(r.span)+len(key)+32 > maxSpan {
		return
	}
	value := 1 + sizeOf(int(n))
	b := binary.AppendUvarint(append(r.span, 9<<3|2), uint64(1+sizeOf(len(key))+len(key)+1+sizeOf(value)+value))
	b = appendBytes(b, 1, key)
	b = binary.AppendUvarint(append(b, 2<<3|2), uint64(value))
	r.span = binary.AppendUvarint(append(b, 3<<3), n)
}

// End ends the span. It returns true when the span is the first of its block: the caller then sees to it that Flush is called soon.
func (r *Ring) End(failed bool) (first bool) {
	if failed {
		r.span = append(r.span, 15<<3|2, 2, 3<<3, 2) // a status with the code for an error
	}
	if len(r.block)+len(r.span)+8 > blockSize {
		r.Flush()
	}
	if r.block == nil {
		r.block = r.to.room()
	}
	first = r.spans == 0
	r.block = appendBytes(r.block, 2, r.span)
	r.spans++
	return first
}

// Flush hands what has been written to the sender. For that it takes the short lock of a channel, once for a block and not for a span.
func (r *Ring) Flush() {
	if r.spans == 0 {
		return
	}
	select {
	case r.to.queue <- block{r.block, r.spans}:
		r.block = nil
	default:
		r.Dropped.Add(uint64(r.spans))
		r.block = r.block[:0]
	}
	r.spans = 0
}

// Backlogged reports whether the sender has enough for its next request. The rest of the queue is
// for full blocks.
func (r *Ring) Backlogged() bool { return len(r.to.queue) >= maxBatch }

// appendBytes appends a field of that number which has a length.
func appendBytes[T string | []byte](b []byte, field int, v T) []byte {
	return append(binary.AppendUvarint(append(b, byte(field<<3|2)), uint64(len(v))), v...)
}

// sizeOf is how many bytes a number takes.
func sizeOf(n int) int {
	size := 1
	for v := uint64(n); v >= 0x80; v >>= 7 {
		size++
	}
	return size
}
