package h3

import (
	"io"
	"sync"
	"time"

	"github.com/quic-go/quic-go/http3"

	"github.com/skeinlb/skein/engine/internal/h2"
)

// Bounds of a link. What clients do not take of their responses yet is kept here.
const (
	linkWindow = 128 << 10 // of one response
	linkHead   = 1 << 20   // of a response's head
	linkFields = 4096
	linkRead   = 64 << 10 // bytes that are read at once, at most
	linkBatch  = 16 << 10 // Uploads wait while so many bytes are behind a write to the loop.
)

// link carries requests of a client to a loop in HTTP/2: there they are what all other requests
// are. The connection's mutex guards it.
type link struct {
	c        *conn
	loop     io.ReadWriteCloser
	http     *h2.Conn
	block    h2.Block
	section  []byte // scratch
	touched  []*request
	spare    []byte // for frames to the loop, while others are being written
	flushing bool
	vacant   sync.Cond // It signals that there may be room for another request.
	flushed  sync.Cond // It signals to one upload at a time that a write to the loop has ended.
}

func newLink(c *conn, loop io.ReadWriteCloser) *link {
	l := &link{c: c, loop: loop}
	l.vacant.L, l.flushed.L = &c.mu, &c.mu
	l.http = h2.New(h2.Config{
		Client: true, Owner: l, Limits: h2.Limits{Size: linkHead, Fields: linkFields}, Streams: c.limits.Requests,
		Window: linkWindow, Total: c.limits.Requests * linkWindow,
	}, &l.block)
	return l
}

// open returns a link for a new request, nil when there is none. The caller holds c.mu.
func (c *conn) open() *link {
	if c.link != nil && !c.link.http.Left() {
		return c.link
	}
	if c.Context().Err() != nil {
		return nil
	}
	way, err := c.o.Dial(c.who)
	if err != nil {
		c.leave()
		return nil
	}
	l := newLink(c, way)
	c.link = l
	c.work.Go(l.read)
	return l
}

// close ends the link. What is under way on it is lost.
func (l *link) close() { _ = l.loop.Close() }

// read takes what the loop sends.
func (l *link) read() {
	c, buf, have, begun := l.c, make([]byte, 4<<10), 0, time.Now()
	for {
		n, err := l.loop.Read(buf[have:])
		if err != nil {
			break
		}
		c.mu.Lock()
		have += n
		used := l.http.Receive(buf[:have], int64(time.Since(begun)))
		for _, r := range l.touched {
			r.touched = false
			r.push()
		}
		l.touched = l.touched[:0]
		l.flushLater()
		if l.http.Left() { // the client should connect anew
			c.leave()
		}
		c.mu.Unlock()
		full := have == len(buf)
		if have = copy(buf, buf[used:have]); full && len(buf) < linkRead {
			buf = append(buf[:have], make([]byte, 4*len(buf)-have)...)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	l.http.End(h2.NoError)
	l.close()
	for _, r := range c.requests {
		if r.link == l && !r.last {
			r.cut = http3.ErrCodeInternalError
			r.push()
		}
	}
	l.Wider(nil)
	c.leave()
}

// data passes a piece of a request's body on, as fast as the loop takes it.
func (l *link) data(r *request, p []byte, end bool) error {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	for {
		// The rest waits in QUIC, whose windows then slow the client down.
		for l.flushing && len(l.http.Out) >= linkBatch {
			l.flushed.Wait()
		}
		l.flushed.Signal()
		if r.Closed() || l.http.Over() {
			return errUnwanted
		}
		n := min(len(p), l.http.Room(&r.Stream))
		if n > 0 || len(p) == 0 {
			l.http.Data(&r.Stream, p[:n], end && n == len(p))
			l.flush()
			if p = p[n:]; len(p) == 0 {
				return nil
			}
			continue
		}
		r.room.Wait()
	}
}

// flush sends what there is for the loop. It gives the mutex back while it writes, and must not be called by read: the loop may wait for that.
func (l *link) flush() {
	for l.flushOnce() {
	}
}

// flushOnce is flush without what others add meanwhile. It reports whether it has written.
func (l *link) flushOnce() bool {
	if l.flushing || len(l.http.Out) == 0 {
		return false
	}
	p := l.http.Out
	l.http.Out, l.spare, l.flushing = l.spare, nil, true
	l.c.mu.Unlock()
	_, err := l.loop.Write(p)
	l.c.mu.Lock()
	l.flushing = false
	l.flushed.Signal()
	if cap(p) <= linkRead {
		l.spare = p[:0]
	}
	if err != nil { // read hears of it too
		l.http.Out = nil
	}
	return true
}

// flushLater is flush for those who must not wait.
func (l *link) flushLater() {
	if len(l.http.Out) > 0 && !l.flushing {
		go func() {
			l.c.mu.Lock()
			defer l.c.mu.Unlock()
			l.flush()
		}()
	}
}

// touch has what there is for the client written when all has been read.
func (l *link) touch(r *request) {
	if !r.touched {
		r.touched = true
		l.touched = append(l.touched, r)
	}
}

// Opened implements h2.Owner, as do the following. A loop opens no streams.
func (l *link) Opened() *h2.Stream { return nil }

func (l *link) Head(s *h2.Stream, b *h2.Block, end bool) {
	r := s.Owner.(*request)
	if b.Over {
		l.http.Reset(s, h2.InternalError)
		l.Gone(s, h2.InternalError)
		return
	}
	l.fields(r, b)
	r.last = end
}

func (l *link) Trailers(s *h2.Stream, b *h2.Block) {
	r := s.Owner.(*request)
	l.fields(r, b)
	r.last = true
}

func (l *link) fields(r *request, b *h2.Block) {
	l.c.encoder.neverIndexed = b.NeverIndexed
	l.section = l.c.encoder.appendSection(l.section[:0], b.Fields)
	l.c.decoderCredit++
	l.c.sendInstructions()
	r.add(frameHeaders, len(l.section))
	r.out = append(r.out, l.section...)
	l.touch(r)
}

func (l *link) Data(s *h2.Stream, p []byte, end bool) {
	r := s.Owner.(*request)
	if len(p) > 0 {
		r.add(frameData, len(p))
		r.out = append(r.out, p...)
		r.body += len(p)
	}
	r.last = end
	l.touch(r)
}

// Gone handles a stream that the loop has ended. Behind a whole response that means that the rest of the request is not wanted.
func (l *link) Gone(s *h2.Stream, why h2.Code) {
	r := s.Owner.(*request)
	l.closed(r)
	if r.last {
		r.str.CancelRead(code(http3.ErrCodeNoError))
		return
	}
	switch why {
	case h2.RefusedStream:
		r.cut = http3.ErrCodeRequestRejected
	case h2.ProtocolError:
		r.cut = http3.ErrCodeMessageError
	case h2.Cancel:
		r.cut = http3.ErrCodeRequestCanceled
	case h2.EnhanceYourCalm:
		r.cut = http3.ErrCodeExcessiveLoad
	case h2.ConnectError:
		r.cut = http3.ErrCodeConnectError
	default:
		r.cut = http3.ErrCodeInternalError
	}
	l.touch(r)
}

// Wider wakes only the upload that can go on. Loops wait for a processor behind all that are woken.
func (l *link) Wider(s *h2.Stream) {
	if s != nil {
		s.Owner.(*request).room.Signal()
		return
	}
	for _, r := range l.c.requests {
		r.room.Signal()
	}
	l.vacant.Broadcast()
}

// closed wakes the upload of a request whose stream has ended, and those that wait for a stream.
func (l *link) closed(r *request) {
	r.room.Signal()
	l.vacant.Broadcast()
}

var _ h2.Owner = (*link)(nil)
