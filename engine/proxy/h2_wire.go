package proxy

import (
	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/h2"
)

// Bodies alone reach neither of these bounds, so a download never keeps its client from being read.
const (
	// gatherMost is how much may be gathered before it is sent.
	gatherMost = exchange.ScratchSize + 4<<10
	// clientUnsent is how much may wait for the socket of a client that is still read.
	clientUnsent = 2 * exchange.ScratchSize
)

// wire is HTTP/2 on a socket, of either side: it reads frames and sends what has been gathered, once in an iteration.
type wire struct {
	*h2.Conn
	w      *Worker
	on     *conn
	kept   []byte // the beginning of a frame; on loan
	streak exchange.Streak
	turn   bool // what is gathered is sent at the end of the iteration
}

// read takes what has arrived. got is told how much that was, and answers whether anybody still wants it. more says that the turn is over before the
// work is; it is not ok when the connection has ended.
func (v *wire) read(got func(n int) bool) (more, ok bool) {
	w, on := v.w, v.on
	if w.frames == nil {
		w.frames = make([]byte, exchange.ScratchSize)
	}
	for turn := 0; v.reads() && len(v.Out) < gatherMost; turn++ {
		if turn == fairTurns || turn > 0 && w.group.Waits(v.streak) {
			return true, true
		}
		n := copy(w.frames, v.kept)
		k, st := on.recv(w.frames[n:])
		if st != ioOK {
			return false, st == ioAgain
		}
		w.group.Moved(&v.streak, k, false)
		if !got(k) || !v.take(w.frames[:n+k]) {
			return false, true
		}
	}
	return v.reads(), true
}

// reads reports whether there is something to read, and room for the frames that it may cause. A
// peer is read while its socket is full, because it may send an urgent request, a reset or an early
// response, or wait for us in the same way.
func (v *wire) reads() bool {
	most := clientUnsent
	if v.Client {
		most = linkUnsent
	}
	return v.on.readable && !v.Over() && len(v.on.pend) < most
}

// take gives b to the codec, and keeps the beginning of a frame. It returns false when the connection was dropped meanwhile.
func (v *wire) take(b []byte) bool {
	w := v.w
	v.gather()
	used := v.Receive(b, w.loop.Now())
	if v.Conn == nil {
		return false
	}
	if used < len(b) {
		v.kept = w.bufs.Save(v.kept, b[used:])
	} else if v.kept != nil {
		w.bufs.Put(v.kept)
		v.kept = nil
	}
	return true
}

// gather has room for what is to be sent.
func (v *wire) gather() {
	if v.Out == nil {
		v.Out = v.w.bufs.Get(exchange.ScratchSize)
	}
}

// flush sends what was gathered.
func (v *wire) flush() bool {
	out := v.Out
	if out == nil {
		return true
	}
	v.Out = nil
	st := ioOK
	if len(out) > 0 {
		st = v.w.write(v.on, out)
	}
	v.w.bufs.Put(out)
	return st == ioOK
}

// room is how much of a body can be sent on a stream now.
func (v *wire) room(s *h2.Stream) int {
	if v.on.full {
		return 0
	}
	return max(0, min(exchange.ScratchSize-len(v.Out), v.Conn.Room(s)))
}

// end gives back what v had on loan.
func (v *wire) end() {
	if v.Conn == nil {
		return
	}
	if v.Out != nil {
		v.w.bufs.Put(v.Out)
		v.Out = nil // the codec may still be reading frames, and answer them
	}
	if v.kept != nil {
		v.w.bufs.Put(v.kept)
	}
	v.Conn, v.kept = nil, nil
}

// intakeBuffer is what has come of a body and cannot go on yet.
type intakeBuffer struct {
	in       []byte // on loan
	off      int    // of it has gone on
	ended    bool   // the body ends behind it
	trailers []byte
}

// add keeps a piece.
func (b *intakeBuffer) add(w *Worker, p []byte, end bool) {
	if b.in == nil {
		b.in = w.bufs.Get(len(p))
	}
	if len(p) > cap(b.in)-len(b.in) {
		b.makeRoom(w, len(p))
	}
	b.in = append(b.in, p...)
	b.ended = end
}

// makeRoom makes room for n more bytes, and drops those that have gone on: with a slow receiver the buffer never becomes empty, and would grow to the size
// of the body. A larger buffer is borrowed too, because those that append makes would fill the loop's pools with odd sizes.
func (b *intakeBuffer) makeRoom(w *Worker, n int) {
	old, rest := b.in, b.in[b.off:]
	b.off = 0
	if need := len(rest) + n; need > cap(old) {
		b.in = append(w.bufs.Get(grown(need)), rest...)
		w.bufs.Put(old)
		return
	}
	b.in = old[:copy(old, rest)]
}

// grown returns the size of a buffer for n bytes. Beyond the pools' sizes it leaves room to grow.
func grown(n int) int {
	if n > exchange.LargeBuffer {
		return max(n+n/2, 2*exchange.LargeBuffer)
	}
	return n
}

// waits says that there is something to go on.
func (b *intakeBuffer) waits() bool { return len(b.in) > b.off || b.ended }

// next returns the next piece, of room bytes at most.
func (b *intakeBuffer) next(room int) (p exchange.Piece) {
	p.Data = b.in[b.off:min(len(b.in), b.off+room)]
	b.off += len(p.Data)
	if p.Last = b.ended && b.off == len(b.in); p.Last {
		p.Trailers = b.trailers
	}
	return p
}

// spent gives the buffer back when all of it has gone on.
func (b *intakeBuffer) spent(w *Worker) {
	if b.in != nil && b.off == len(b.in) {
		w.bufs.Put(b.in)
		b.in, b.off = nil, 0
	}
}
