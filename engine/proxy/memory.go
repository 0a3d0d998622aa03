package proxy

import (
	"github.com/skeinlb/skein/engine/internal/budget"
	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// These are estimates of what the parts of a connection take beside their buffers.
const (
	clientBytes     = 1 << 10
	streamBytes     = 1 << 10
	flowBytes       = 512
	tlsBytes        = 12 << 10
	handshakeBytes  = 40 << 10
	quicBytes       = 64 << 10
	quicStreamBytes = 128 << 10 // of one that waits for its client or its server
)

// Holders returns what each client's connection holds.
func (w *Worker) Holders() []budget.Holder {
	all := make([]budget.Holder, 0, w.connections.Load())
	for c := w.clients; c != nil; c = c.next {
		all = c.appendHolders(all)
	}
	for _, d := range w.datagrams {
		for f := d.first; f != nil; f = f.next {
			all = append(all, budget.Holder{Client: f.Client.Addr(), Bytes: flowBytes, Loop: w.id, Conn: f, Serial: f.serial})
		}
	}
	return all
}

// appendHolders appends what c holds. What a trusted proxy forwards counts for its true client, so
// the other clients of the proxy do not pay for it.
func (c *client) appendHolders(all []budget.Holder) []budget.Holder {
	own := budget.Holder{Client: c.peer.Addr(), Bytes: int64(c.holds()), Loop: c.w.id, Conn: c, Serial: c.serial}
	if c.h2 == nil {
		if c.x != nil {
			own.Client = c.x.Address()
		}
		return append(all, own)
	}
	for _, s := range c.h2.streams {
		if s.x == nil || s.x.Address() == own.Client {
			own.Bytes += int64(s.holds())
			continue
		}
		forwarded := own
		forwarded.Client, forwarded.Bytes, forwarded.Conn = s.x.Address(), int64(s.holds()), forwardedStream{c, s.ID}
		all = append(all, forwarded)
	}
	return append(all, own)
}

// forwardedStream is a stream of a trusted proxy's connection.
type forwardedStream struct {
	c  *client
	id uint32
}

// Shed ends the stream for lack of memory, unless it is over.
func (f forwardedStream) Shed(serial uint64) {
	if f.c.serial != serial || f.c.h2 == nil {
		return
	}
	for _, s := range f.c.h2.streams {
		if s.ID == f.id && s.x != nil {
			s.x.Shed()
			return
		}
	}
}

// holds returns what c holds without its streams.
func (c *client) holds() int {
	n := clientBytes + c.conn.holds() + cap(c.in) + c.up.holds() + c.down.holds() + c.w.holdsFor(c.x)
	if c.state == clientHandshake {
		n += handshakeBytes
	}
	if c.carried != nil {
		n += quicBytes
	}
	if c.h2 == nil {
		return n
	}
	return n + cap(c.h2.kept) + c.h2.Holds()
}

func (s *h2stream) holds() int {
	n := streamBytes + s.body.holds() + s.m.c.w.holdsFor(s.x)
	if s.m.c.carried != nil && (s.stalled || s.body.in != nil) {
		n += quicStreamBytes
	}
	return n
}

func (c *conn) holds() int {
	if c.tls != nil {
		return tlsBytes + cap(c.pend)
	}
	return cap(c.pend)
}

func (f *flow) holds() int {
	if f.pipe == nil {
		return 0
	}
	return f.pipe.Held
}

// holdsFor returns what an exchange holds with its server side. x may be nil.
func (w *Worker) holdsFor(x *exchange.Exchange) int {
	if x == nil {
		return 0
	}
	n := w.group.Holds(x)
	switch s := x.To().(type) {
	case *server:
		n += clientBytes + s.conn.holds() + cap(s.in) + s.down.holds()
	case *call:
		n += s.first.holds() + s.body.holds()
	case *fileAnswer:
		n += cap(s.buf)
	}
	return n
}

// Shed closes c for lack of memory, unless that use of it is over.
func (c *client) Shed(serial uint64) {
	if c.serial != serial {
		return
	}
	c.fail(plan.OutOfMemory)
	c.drop(true)
}

// Shed ends f for lack of memory, unless it has ended.
func (f *datagramFlow) Shed(uint64) {
	if f.d.flows[f.d.keyOf(&f.to)] == f {
		f.end(plan.OutOfMemory)
	}
}

// DropSpares leaves the objects that wait for another use to the garbage collector.
func (w *Worker) DropSpares() {
	w.spareClients, w.spareServers, w.spareStreams, w.spareFiles = nil, nil, nil, nil
	w.group.Trim()
}

// A connection's request bodies share uploadWindows, so that many stalled ones hold little each.
const (
	uploadWindows = 512 << 10
	leastWindow   = 16 << 10
)

// fitWindows chooses how far the windows of the streams are opened again.
func (m *h2conn) fitWindows() {
	open, finished := m.Uploads()
	share := uploadWindows / max(1, open)
	m.Narrow, m.NoBoost = max(leastWindow, share), share < leastWindow && !finished
	if m.w.shared.Memory.Level() >= budget.Tight {
		m.Narrow, m.NoBoost = leastWindow, true
	}
}

// crowdAfter is how long a connection may hold more than uploadWindows, in ns. New connections to
// servers hold bodies up for a moment too.
const crowdAfter = 250e6

// crowdWatch shrinks the first window of a connection whose uploads have stalled.
type crowdWatch struct {
	m     *h2conn
	timer loop.Timer
}

func (c *crowdWatch) look() {
	l := c.m.w.loop
	if c.m.Held() <= uploadWindows || c.m.Crowded() || c.m.c.carried != nil {
		l.StopTimer(&c.timer)
	} else if !c.timer.Set() {
		l.SetTimer(&c.timer, l.Now()+crowdAfter)
	}
}

// Expired implements loop.Expirer.
func (c *crowdWatch) Expired() {
	if c.m.Held() > uploadWindows {
		c.m.fitWindows()
		c.m.Crowd(leastWindow)
		c.m.touch()
	}
}

// took opens the window of s again for bytes that have gone on. While the server takes no more, the
// last of them may wait in its connection's buffer, so they still count. Those of HTTP/3 do not,
// because more would wait in QUIC's buffers instead.
func (s *h2stream) took(n int) {
	s.unsent += n
	if s.m.c.carried != nil {
		s.boundServerSocket()
	}
	if s.m.c.carried != nil || s.x.Room() > 0 || s.x.Body.Whole() {
		s.m.fitWindows()
		s.m.Took(&s.Stream, s.unsent)
		s.unsent = 0
	}
}

// Shares reports whether the connection of s carries other requests too.
func (s *h2stream) Shares() bool { return len(s.m.streams) > 1 }
