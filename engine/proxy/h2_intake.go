package proxy

import (
	"slices"

	"github.com/skeinlb/skein/engine/internal/exchange"
)

// intakeBuffer is what has come of a body and cannot go on yet. A window can have many megabytes,
// so it is a queue of pooled buffers: no step copies more than one of them, and each is given back
// when it has gone on.
type intakeBuffer struct {
	in       []byte   // The oldest buffer; nil only if later is empty.
	off      int      // So much of in has gone on.
	later    [][]byte // The buffers behind in, none of them empty.
	ended    bool     // The body ends behind them.
	trailers []byte
}

// add keeps a piece.
func (b *intakeBuffer) add(w *Worker, p []byte, end bool) {
	b.ended = end
	if len(b.later) == 0 && len(b.in)-b.off+len(p) <= exchange.LargeBuffer {
		if len(p) > cap(b.in)-len(b.in) {
			b.in, b.off = b.in[:copy(b.in, b.in[b.off:])], 0
		}
		b.in = w.bufs.Append(b.in, p)
		return
	}
	if b.in == nil {
		b.in = w.bufs.Get(exchange.LargeBuffer)
	}
	for len(p) > 0 {
		last := &b.in
		if len(b.later) > 0 {
			last = &b.later[len(b.later)-1]
		}
		n := min(len(p), cap(*last)-len(*last))
		*last, p = append(*last, p[:n]...), p[n:]
		if len(p) > 0 {
			b.later = append(b.later, w.bufs.Get(exchange.LargeBuffer))
		}
	}
}

// waits reports whether there is something to go on.
func (b *intakeBuffer) waits() bool { return len(b.in) > b.off || len(b.later) > 0 || b.ended }

// next returns the next piece, of room bytes at most. It is valid until the next call of a method.
func (b *intakeBuffer) next(w *Worker, room int) (p exchange.Piece) {
	b.spent(w)
	p.Data = b.in[b.off:min(len(b.in), b.off+room)]
	b.off += len(p.Data)
	p.Last = b.ended && b.off == len(b.in) && len(b.later) == 0
	if p.Last {
		p.Trailers = b.trailers
	}
	return p
}

// spent gives the oldest buffer back when all of it has gone on.
func (b *intakeBuffer) spent(w *Worker) {
	if b.in == nil || b.off < len(b.in) {
		return
	}
	w.bufs.Put(b.in)
	b.in, b.off = nil, 0
	if len(b.later) > 0 {
		b.in = b.later[0]
		b.later = slices.Delete(b.later, 0, 1)
	}
}

// holds returns the size of the buffers.
func (b *intakeBuffer) holds() int { return cap(b.in) + len(b.later)*exchange.LargeBuffer }

// discard gives all buffers back, and returns how many bytes were waiting.
func (b *intakeBuffer) discard(w *Worker) (n int) {
	if b.in != nil {
		n = len(b.in) - b.off
		w.bufs.Put(b.in)
	}
	for _, buf := range b.later {
		n += len(buf)
		w.bufs.Put(buf)
	}
	*b = intakeBuffer{}
	return n
}
