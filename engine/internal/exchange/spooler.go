package exchange

import (
	"bytes"
	"time"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/internal/spool"
	"github.com/skeinlb/skein/engine/plan"
)

// newSpool returns a spool that gives x a turn whenever its file has done something.
func (x *Exchange) newSpool(kind *spool.Kind) *spool.Spool {
	l, serial := x.g.Loop, x.serial
	return spool.New(kind, func(f func()) {
		for !l.Post(f) && !l.Ended() {
			time.Sleep(time.Millisecond) // The mailbox is full.
		}
	}, func() { x.Run(serial) })
}

// spooler stands before a client. It takes the response as fast as the server writes it, so that a
// slow client does not occupy one of the server's few workers.
type spooler struct {
	Client // It stays when the exchange is over, as a compressor's does.

	x        *Exchange
	wanted   bool         // The head permits spooling.
	trailers []byte       // They have come unannounced, and follow the queue.
	active   bool         // The response is spooled.
	queue    *spool.Spool // nil: The client has taken everything so far.
	promised bool         // The client waits for a piece in the same call.
	ended    bool         // The server has written everything.
	over     bool         // The client has got everything.
}

// begin stands before the client, which has the head.
func (s *spooler) begin(hasBody, more bool) bool {
	if x := s.x; hasBody && s.wanted {
		*s = spooler{Client: x.from, x: x, active: true, promised: more}
		x.from = s
	}
	return true
}

func (s *spooler) request(*message.Request) {}

func (s *spooler) head(p *message.Response) {
	b := s.x.Backend()
	s.wanted = b.Spools && !s.x.Own() && (b.FastCGI != nil || !isStream(p))
}

// isStream reports whether the server of p relies on noticing how fast its client reads.
func isStream(p *message.Response) bool {
	begins := func(name, prefix string) bool {
		v := p.Header(name)
		return len(v) >= len(prefix) && bytes.EqualFold(v[:len(prefix)], []byte(prefix))
	}
	live := begins("content-type", "application/grpc") || begins("content-type", "text/event-stream") || begins("content-type", "multipart/x-mixed-replace")
	return live || begins("x-accel-buffering", "no") || p.Header("trailer") != nil
}

func (s *spooler) waits() bool { return s.queue != nil && s.queue.Len() > 0 }

// lags reports whether the response has ended, and the client has not got all of it.
func (s *spooler) lags() bool { return s.active && s.ended && !s.over }

// Room returns the client's room, or else that of the queue.
func (s *spooler) Room() int {
	switch {
	case s.ended:
		return 0
	case s.waits():
		return min(s.queue.Room(), ScratchSize)
	}
	if n := s.Client.Room(); n > 0 {
		return n
	}
	return ScratchSize
}

// Write passes a piece on, or queues it. A client that was promised another piece sends nothing
// until it comes, so it gets an empty one in the place of a piece that is queued.
func (s *spooler) Write(p Piece) bool {
	promised := s.promised
	s.promised, s.ended = false, p.Last
	if !s.waits() && len(p.Data) <= s.Client.Room() {
		s.over, s.promised = p.Last, p.More
		return s.Client.Write(p)
	}
	if s.queue == nil {
		s.queue = s.x.newSpool(s.x.g.Bounds.Responses)
	}
	s.queue.Write(p.Data)
	s.trailers = append(s.trailers, p.Trailers...)
	if promised && !s.Client.Write(Piece{}) {
		return false
	}
	return s.push()
}

// push gives the client what it takes of the queue. It returns false when the exchange is over.
func (s *spooler) push() bool {
	x := s.x
	for range fairPieces {
		room := s.Client.Room()
		if room == 0 || s.over || !s.waits() && !s.ended {
			return true
		}
		p := Piece{Data: s.queue.Next(room)}
		if s.queue.Err() != nil {
			x.Fail(plan.Internal)
			x.cut(Reset)
			return false
		}
		if p.Last = s.ended && !s.waits(); len(p.Data) == 0 && !p.Last {
			return true
		}
		if p.Last {
			p.Trailers = s.trailers
		}
		if s.over = p.Last; !s.Client.Write(p) {
			return false
		}
	}
	x.Again()
	return true
}

// resume gives the client more if it is ready. It reports whether the server should go on.
func (s *spooler) resume(ready bool) bool {
	x := s.x
	if !s.active {
		return ready
	}
	if !ready || !s.lags() && !s.waits() {
		return !s.ended
	}
	if !s.push() {
		return false
	}
	if s.over && !x.filters.outlasts() {
		x.finish()
		return false
	}
	return !s.ended
}

func (s *spooler) release() {
	if s.queue != nil {
		s.queue.Close()
	}
	s.active, s.queue = false, nil
}
