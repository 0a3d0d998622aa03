package accesslog

import "sync/atomic"

// Bounds of a ring. A loop that serves 100,000 requests a second fills a block in 20 ms and the ring in 160 ms. What a block costs is not
// its bytes but to wake the writer, for which the runtime wakes several threads.
const (
	ringBlocks = 8
	blockSize  = 256 << 10
)

// Ring is one loop's lines on their way to the writer: blocks of which the loop fills one, and the writer empties those before it.
// read <= filled <= read + ringBlocks; the block that is being filled is the loop's as long as filled < read + ringBlocks.
type Ring struct {
	log *Log

	// Owned by the loop.
	form form

	// Any goroutine may read the following.
	filled  atomic.Uint64 // written by the loop
	read    atomic.Uint64 // written by the writer
	dropped atomic.Uint64 // written by the loop

	blocks [ringBlocks]block
}

// block is some lines. Whose it is, the ring's counters say.
type block struct {
	text    []byte
	lines   int
	ofSites []siteLine
}

// Settings returns what is in force; nil: nothing is logged.
func (r *Ring) Settings() *Settings { return r.log.settings.Load() }

// Append adds a line for e, which belongs to the caller again afterwards. It returns true when the line is the first of its block:
// the caller then sees to it that Flush is called soon.
func (r *Ring) Append(s *Settings, e *Entry) (first bool) {
	b := r.room()
	if b == nil {
		r.dropped.Add(1)
		return false
	}
	first = b.lines == 0
	from := len(b.text)
	b.text = r.form.line(b.text, s, r.log.node, r.log.pid, e)
	if s.ofSite {
		b.ofSites = append(b.ofSites, siteLine{int32(from), int32(len(b.text)), s})
	}
	b.lines++
	return first
}

// room returns the block to fill, with room for any line; nil when the writer has not kept up.
func (r *Ring) room() *block {
	n := r.filled.Load()
	if n-r.read.Load() >= ringBlocks {
		return nil
	}
	b := &r.blocks[n%ringBlocks]
	if b.text == nil {
		b.text = make([]byte, 0, blockSize) // once
	}
	if cap(b.text)-len(b.text) >= maxLine {
		return b
	}
	r.Flush()
	if n+1-r.read.Load() >= ringBlocks {
		return nil
	}
	b = &r.blocks[(n+1)%ringBlocks]
	if b.text == nil {
		b.text = make([]byte, 0, blockSize)
	}
	return b
}

// Flush hands what has been appended to the writer. To wake it takes the short lock of a channel: the one lock that a loop takes for
// its log, once for a block and not for a line.
func (r *Ring) Flush() {
	n := r.filled.Load()
	if n-r.read.Load() >= ringBlocks || r.blocks[n%ringBlocks].lines == 0 {
		return
	}
	r.filled.Store(n + 1)
	r.log.rouse()
}

// Backlogged reports whether the writer has yet to finish a block. A Flush would then get no line
// written sooner, and would waste the rest of its block.
func (r *Ring) Backlogged() bool { return r.read.Load() < r.filled.Load() }

// next returns the oldest block that the loop has handed over, or nil. It belongs to the writer until free.
func (r *Ring) next() *block {
	n := r.read.Load()
	if n == r.filled.Load() {
		return nil
	}
	return &r.blocks[n%ringBlocks]
}

// free gives the block that next returned back to the loop.
func (r *Ring) free() {
	n := r.read.Load()
	b := &r.blocks[n%ringBlocks]
	b.text, b.lines, b.ofSites = b.text[:0], 0, b.ofSites[:0]
	r.read.Store(n + 1)
}
