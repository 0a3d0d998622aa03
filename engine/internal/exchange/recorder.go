package exchange

import (
	"github.com/skeinlb/skein/engine/internal/cache"
)

// recorder stands before a client whose answer is stored: it takes the body as fast as the server gives it, and the client reads what is stored. So a slow
// client keeps neither the server nor those who wait for the same answer.
type recorder struct {
	Client // stays when the exchange is over, as a compressor's
	k      *cached

	o        *cache.Object // lent; nil: nothing is stored
	at       cache.Reader  // the client's place
	given    int64         // bytes to the client
	expected int64         // of the body; 0: unknown
	trailers []byte        // of the body; on loan
	promised bool          // the client waits for a piece in the same call
	spills   bool          // it does not become a stored answer: what follows goes past it
	ended    bool          // the body is whole
	over     bool          // and the client has all of it
}

// begin stands before the client, which has the head. more says that it was promised a piece in the same call.
func (r *recorder) begin(more bool) {
	x := r.k.x
	r.Client, r.promised = x.from, more
	x.from = r
}

// active says that there is a body of which the client may not have everything.
func (r *recorder) active() bool { return r.o != nil && r.Client != nil }

// lags says that the client has not got all of a body that has just ended.
func (r *recorder) lags() bool { return r.ended && !r.over }

// waits says that the client has yet to take something.
func (r *recorder) waits() bool { return r.given < r.o.Size() }

// Room is how much there is room for in the cache, or with the client.
func (r *recorder) Room() int {
	if r.ended {
		return 0
	}
	if !r.spills {
		if n := r.ready(); n > 0 {
			return min(n, ScratchSize)
		}
		r.spill()
	}
	if r.waits() {
		return 0
	}
	return r.Client.Room()
}

// ready is how much can be stored now.
func (r *recorder) ready() int {
	size := r.o.Size()
	if r.expected > 0 {
		return r.k.store.Ready(r.o, max(r.expected-size, 0))
	}
	left := r.k.rules.MaxObject - size
	if left <= 0 {
		return 0
	}
	return int(min(int64(r.k.store.Ready(r.o, 0)), left))
}

// spill gives up storing: the body is too long, or there is no memory.
func (r *recorder) spill() {
	r.spills = true
	r.k.private()
}

// Write stores a piece, and gives the client what it takes.
func (r *recorder) Write(p Piece) bool {
	k := r.k
	data := p.Data
	for len(data) > 0 && !r.spills {
		n := min(r.ready(), len(data))
		if n == 0 {
			r.spill()
			break
		}
		k.store.Append(r.o, data[:n])
		data = data[n:]
	}
	if r.spills && k.behind { // nobody wants the rest
		k.x.cut(Reset)
		return false
	}
	// An empty piece needs no room, so it can come while the client still takes the stored part.
	if r.spills && (len(data) > 0 || !r.waits()) {
		// Whoever gave the piece was told that there is room for it, by the client or when it could still be stored.
		if !r.push(true) {
			return false
		}
		p.Data = data
		return r.Client.Write(p)
	}
	if p.Last {
		if r.ended = true; len(p.Trailers) > 0 {
			r.trailers = k.x.g.Buffers.Save(r.trailers, p.Trailers)
		}
		if !r.spills {
			k.keep()
		}
	}
	if p.More {
		return true
	}
	return r.push(false)
}

// push gives the client what it takes of what is stored, or all of it. It returns false when the client is gone.
func (r *recorder) push(all bool) bool {
	for r.waits() || r.promised || r.ended && !r.over {
		room := r.Client.Room()
		switch {
		case all:
			room = max(room, ScratchSize)
		case room == 0 && !r.promised: // a promised piece may be empty, but must come: the head waits for it in the scratch
			return true
		}
		r.promised = false
		p := Piece{Data: r.k.store.Next(r.o, &r.at, room)}
		if r.given += int64(len(p.Data)); r.ended && !r.waits() {
			p.Last, p.Trailers, r.over = true, r.trailers, true
		}
		if !r.Client.Write(p) {
			return false
		}
	}
	return true
}

// goOn gives the client more. It returns false when the server's side has nothing to do for now, or never again.
func (r *recorder) goOn() bool {
	if !r.push(false) {
		return false
	}
	if x := r.k.x; r.over {
		if !x.filters.lags() {
			x.finish()
		}
		return false
	}
	return !r.spills || !r.waits()
}

// stop gives back what r had on loan.
func (r *recorder) stop() {
	if r.o != nil {
		r.k.store.Release(r.o)
		r.o = nil
	}
	if r.trailers != nil {
		r.k.x.g.Buffers.Put(r.trailers)
		r.trailers = nil
	}
}

// keep has the answer be found from now on: it is whole.
func (k *cached) keep() {
	k.store.Whole(k.recorder.o)
	if k.store.Add(k.recorder.o, k.asked(k.text), k.moment) {
		k.x.g.CacheCounts.Stored.Inc()
	}
	k.endFetch()
}
