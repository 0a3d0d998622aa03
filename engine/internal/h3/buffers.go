package h3

import (
	"slices"
	"sync"
)

// Responses wait for QUIC in pooled buffers. The smallest size has room for most responses, and the
// largest for a link's whole window with the heads of its frames.
const smallBuffer, mediumBuffer, largeBuffer = 2 << 10, 16 << 10, linkWindow + 8<<10

var (
	smallBuffers  = sync.Pool{New: func() any { return new([smallBuffer]byte) }}
	mediumBuffers = sync.Pool{New: func() any { return new([mediumBuffer]byte) }}
	largeBuffers  = sync.Pool{New: func() any { return new([largeBuffer]byte) }}
)

// reserve returns the bytes of b in a buffer with room for n more. b must not be used again.
func reserve(b []byte, n int) []byte {
	var larger []byte
	switch size := len(b) + n; {
	case size <= cap(b):
		return b
	case size <= smallBuffer:
		larger = smallBuffers.Get().(*[smallBuffer]byte)[:0]
	case size <= mediumBuffer:
		larger = mediumBuffers.Get().(*[mediumBuffer]byte)[:0]
	case size <= largeBuffer:
		larger = largeBuffers.Get().(*[largeBuffer]byte)[:0]
	default:
		return slices.Grow(b, n)
	}
	larger = append(larger, b...)
	recycle(b)
	return larger
}

// recycle gives a buffer back to its pool, if it has one.
func recycle(b []byte) {
	switch b = b[:cap(b)]; len(b) {
	case smallBuffer:
		smallBuffers.Put((*[smallBuffer]byte)(b))
	case mediumBuffer:
		mediumBuffers.Put((*[mediumBuffer]byte)(b))
	case largeBuffer:
		largeBuffers.Put((*[largeBuffer]byte)(b))
	}
}
