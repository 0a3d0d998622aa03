package h3

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/quic-go/quicvarint"

	"github.com/skeinlb/skein/engine/internal/h2"
)

// request is one request of a client and its response.
type request struct {
	h2.Stream
	c   *conn
	str *quic.Stream

	// The connection's mutex guards the following.
	link     *link         // that carries it; nil: none yet
	room     sync.Cond     // It signals that the loop may take more of the body.
	unwatch  func() bool   // stops the watch for a client that gives the request up
	out      []byte        // frames for the client that have not been written
	body     int           // bytes of the response's body in out
	quick    int           // bytes that were written without waiting
	touched  bool          // there is something new for the client
	writing  bool          // a goroutine writes out
	last     bool          // the response ends with out
	cut      http3.ErrCode // why the response ends before its time; 0: it does not
	read     bool          // the request has been read, or nobody wants the rest
	answered bool          // the response has been written, or nobody wants the rest
}

// start passes a request on at once if it has arrived whole and has no body. For all others it
// starts a goroutine, which may wait.
func (r *request) start() {
	in := newReader(r.str)
	if in.whole() {
		if in.request(r.c.mostHead) == nil && in.over() && r.beginNow(&in.head) {
			in.free()
			return
		}
		in.r = 0 // The buffer still has all of it.
	}
	r.c.work.Go(func() { r.serve(in) })
}

// beginNow passes on a request that is only a head, if the link has room for it.
func (r *request) beginNow(h *head) bool {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	r.read = r.c.link != nil && !r.c.link.http.Left() && r.enter(r.c.link, h, true)
	return r.read
}

// serve reads the request and passes it on. The response is written by others meanwhile.
func (r *request) serve(in *reader) {
	defer in.free()
	_ = r.str.SetReadDeadline(time.Now().Add(r.c.limits.Handshake))
	err := in.request(r.c.mostHead)
	if err == nil {
		h := &in.head
		end := in.over() || h.empty
		if !end && h.bare && !h.sized && in.r == in.w {
			// Only the end of the stream tells that there is no body. As a rule it follows at once.
			err := in.fill()
			if end = errors.Is(err, io.EOF); errors.Is(err, os.ErrDeadlineExceeded) {
				in.err = nil
			}
		}
		if !end {
			_ = r.str.SetReadDeadline(time.Time{})
		}
		if r.begin(h, end) && !end {
			err = r.upload(in)
		}
	} else if errors.Is(err, errTooLarge) {
		r.refuse()
	}
	var wrong misuse
	if errors.As(err, &wrong) {
		r.c.abort(http3.ErrCode(wrong))
	}
	if !errors.Is(in.err, io.EOF) {
		r.str.CancelRead(code(http3.ErrCodeNoError))
	}
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	r.read = true
	if r.link == nil || err != nil && !r.last && !errors.Is(err, errUnwanted) {
		r.abandon()
	}
	r.settle()
}

// begin passes the head of the request on. It returns false when nobody takes it.
func (r *request) begin(h *head, end bool) bool {
	c := r.c
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		l := c.open()
		if l == nil {
			r.cut = http3.ErrCodeRequestRejected
			return false
		}
		if r.enter(l, h, end) {
			l.flush()
			return true
		}
		if !l.http.Left() {
			l.vacant.Wait()
		}
	}
}

// enter opens the request's stream on l, and reports whether there was room for it. The caller
// holds the connection's mutex.
func (r *request) enter(l *link, h *head, end bool) bool {
	r.Owner, r.Bodiless = r, h.bodiless
	if !l.http.Open(&r.Stream) {
		return false
	}
	if r.c.aware = r.c.aware || h.priority != nil; r.c.aware {
		p := r.c.firstPriority(r.str.StreamID(), h.priority)
		r.str.SetPriority(p.urgency, p.incremental)
	}
	r.link, r.room.L = l, &r.c.mu
	r.unwatch = context.AfterFunc(r.str.Context(), r.givenUp)
	l.http.Head(&r.Stream, h.block, end)
	return true
}

// errUnwanted says that the rest of a request is not wanted: it has been answered.
var errUnwanted = errors.New("the rest of the request is not wanted")

// upload passes the request's body on.
func (r *request) upload(in *reader) error {
	window := uploadWindow{size: freeWindow, limit: r.c.lastWindow, since: time.Now()}
	defer r.releaseWindow(&window)
	for {
		kind, length, err := in.frame()
		switch {
		case errors.Is(err, io.EOF):
			return r.link.data(r, nil, true)
		case err != nil:
			return err
		case kind == frameHeaders:
			return r.trailers(in, length)
		}
		for length > 0 {
			p, err := in.some(length)
			if err != nil {
				return err
			}
			length -= uint64(len(p))
			end := length == 0 && in.over()
			if err := r.link.data(r, p, end); err != nil || end {
				return err
			}
			r.chargeWindow(&window, len(p))
		}
	}
}

// trailers passes on what stands behind the body.
func (r *request) trailers(in *reader, length uint64) error {
	if err := in.section(length, r.c.mostHead); errors.Is(err, errTooLarge) {
		return misuse(http3.ErrCodeExcessiveLoad)
	} else if err != nil {
		return err
	}
	if _, _, err := in.frame(); !errors.Is(err, io.EOF) {
		if err == nil {
			err = misuse(http3.ErrCodeFrameUnexpected)
		}
		return err
	}
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	if r.Closed() {
		return errUnwanted
	}
	r.link.http.Head(&r.Stream, in.head.block, true)
	r.link.flush()
	return nil
}

// refuse answers a request whose head is too large to be passed on.
func (r *request) refuse() {
	section := new(encoder).appendSection(nil, []h2.Field{{Name: []byte(":status"), Value: []byte("431")}})
	if r.str.TryWriteAll(append([]byte{frameHeaders, byte(len(section))}, section...)) != nil {
		return
	}
	_ = r.str.Close()
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	r.answered = true
}

// The following are called with the connection's mutex.

// quickMost is how much of a response is written without waiting for the client to take it. Most responses are shorter.
const quickMost = 16 << 10

// push writes what there is for the client, and ends the response where it is complete.
func (r *request) push() {
	if r.writing || r.answered {
		return
	}
	if n := len(r.out); n > 0 && r.quick+n <= quickMost {
		switch err := r.str.TryWriteAll(r.out); {
		case err == nil:
			r.quick += n
			r.took(r.body)
			r.out, r.body = r.out[:0], 0
		case !errors.Is(err, quic.ErrWouldBlock):
			r.abandon()
			return
		}
	}
	if len(r.out) > 0 {
		r.writing = true
		r.c.work.Go(r.drain)
		return
	}
	r.conclude()
}

// drain writes as fast as the client takes it.
func (r *request) drain() {
	c := r.c
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(r.out) > 0 && !r.answered {
		p, body := r.out, r.body
		r.out, r.body = nil, 0
		c.mu.Unlock()
		body, err := r.write(p, body)
		if err == nil { // After an error, quic-go may still refer to p.
			recycle(p)
		}
		c.mu.Lock()
		if err != nil {
			r.abandon()
			break
		}
		r.took(body)
		r.link.flush()
	}
	r.writing = false
	r.conclude()
}

// progressInterval bounds the time until the loop learns that a slow client has taken something.
const progressInterval = time.Second

// write waits until QUIC has taken p, which has so many bytes of the body. It returns how many of
// those it has not reported to the loop. It is called without the mutex.
//
// It fails if the client takes nothing for too long. The loop's own timeout cannot end this wait,
// and does not run for a response that the link has taken whole.
func (r *request) write(p []byte, body int) (unreported int, err error) {
	timeout := r.c.o.Limits().Client
	for movedAt := time.Now(); ; {
		_ = r.str.SetWriteDeadline(time.Now().Add(min(timeout/4, progressInterval)))
		before := r.c.written.Load()
		n, err := r.str.Write(p)
		// QUIC does not show whether a stream waits for its window or behind more urgent ones. So it is
		// given up only if no response has moved.
		if r.c.written.Add(uint64(n)) != before {
			movedAt = time.Now()
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(movedAt) >= timeout || n == 0 && r.isCut() {
			_ = r.str.SetWriteDeadline(time.Time{})
			return body, err
		}
		taken := min(n, body)
		p, body = p[n:], body-taken
		r.c.mu.Lock()
		r.link.http.TookSlowly(&r.Stream, taken)
		r.link.flush()
		r.c.mu.Unlock()
	}
}

// isCut says that the loop has given the response up. It is called without the mutex.
func (r *request) isCut() bool {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	return r.cut != 0
}

// took gives the loop room for more of the body.
func (r *request) took(n int) {
	if n > 0 {
		r.link.http.Took(&r.Stream, n)
	}
}

// conclude ends the response if all of it has been written.
func (r *request) conclude() {
	switch {
	case r.answered || len(r.out) > 0:
		return
	case r.cut != 0:
		r.unwatch()
		if why := code(r.cut); r.quick > 0 { // let the client have what was written before
			time.AfterFunc(cutDelay+2*r.c.ConnectionStats().SmoothedRTT, func() { r.str.CancelWrite(why) })
		} else {
			r.str.CancelWrite(why)
		}
		r.str.CancelRead(code(http3.ErrCodeNoError))
	case r.last:
		r.unwatch()
		_ = r.str.Close()
	default:
		return
	}
	r.answered = true
	r.settle()
}

// cutDelay is how long a stream that ends before its time stays, so that what was written before can leave.
// Two round trips are added, in which a full congestion window opens or a lost packet is sent again.
const cutDelay = 20 * time.Millisecond

// abandon gives up a request that the client has given up, or that nobody takes.
func (r *request) abandon() {
	if r.answered {
		return
	}
	r.answered = true
	why := r.cut
	if why == 0 {
		why = http3.ErrCodeRequestCanceled
	}
	if r.link != nil {
		r.unwatch()
		r.link.http.Reset(&r.Stream, h2.Cancel)
		r.link.flushLater()
		r.link.closed(r)
	}
	r.str.CancelWrite(code(why))
	r.str.CancelRead(code(why))
	r.settle()
}

// settle forgets a request that is over.
func (r *request) settle() {
	c := r.c
	id := r.str.StreamID()
	if !r.read || !r.answered || c.requests[id] != r {
		return
	}
	delete(c.requests, id)
	c.credits.ended(r.str)
	recycle(r.out)
	r.out = nil
	c.nuisance = max(0, c.nuisance-1)
	if l := r.link; l != nil {
		l.http.Release(&r.Stream)
		l.closed(r)
		l.flushLater()
	}
	if len(c.requests) == 0 && c.quiet != nil {
		close(c.quiet)
		c.quiet = nil
	}
}

// givenUp handles a client that does not want the response any more.
func (r *request) givenUp() {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	r.abandon()
	r.link.flush()
}

// add begins a frame for the client, and makes room for its payload.
func (r *request) add(kind byte, length int) {
	const maxFrameHead = 9
	r.out = quicvarint.Append(append(reserve(r.out, maxFrameHead+length), kind), uint64(length))
}

// code is an error as QUIC has it for streams.
func code(e http3.ErrCode) quic.StreamErrorCode { return quic.StreamErrorCode(e) }
