package proxy

import (
	"syscall"

	"github.com/skeinlb/skein/engine/internal/hello"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// passages returns the frontend's routes of connections as they apply to c. The result is valid
// until the next call on this loop.
func (c *client) passages() *plan.Passages {
	s := &c.w.connection
	s.Port = c.listener.Addr.Port()
	if c.front.UsesDestination || c.front.KeepsPort || c.told != nil {
		local := c.local()
		s.Destination, s.Port = local.Addr(), local.Port()
	}
	c.w.passages = c.front.Passages.For(c.peer.Addr(), s)
	return &c.w.passages
}

// readHello looks at what the client says first in TLS, and leaves it in the kernel for whoever answers it: a server, or we. Who speaks no TLS asks for no
// name.
func (c *client) readHello() {
	b := c.w.in[:hello.MaxSize]
	n, e := loop.Peek(c.fd, b)
	if n == 0 && e == 0 || e != 0 && e != syscall.EAGAIN {
		c.drop(false)
		return
	}
	if c.front.Passages.Inspects() {
		c.inspect(b[:max(n, 0)], false)
		return
	}
	h, st := hello.Read(b[:max(n, 0)])
	switch {
	case st == hello.TooLarge:
		c.fail(plan.HandshakeFailed)
		c.drop(true)
	case st == hello.Partial && c.ended && c.tcp() && c.front.TakesSessions():
		c.passOver()
	case st == hello.Partial && c.ended:
		c.fail(plan.HandshakeClosed)
		c.drop(true)
	case st == hello.Partial:
		c.awaitFirst(int64(c.front.Timeouts.Handshake))
	default:
		c.w.loop.StopTimer(&c.timer)
		c.readable = true
		if st != hello.Whole { // it speaks no TLS
			c.passOver()
			return
		}
		c.choose(&h)
	}
}

// helloExpired ends the wait for a client's first bytes. Routes that tell protocols apart go by
// what has come, because the client may be waiting for the server.
func (c *client) helloExpired() {
	if !c.front.Passages.Inspects() {
		c.fail(plan.HandshakeTimeout)
		c.drop(true)
		return
	}
	b := c.w.in[:hello.MaxSize]
	n, _ := loop.Peek(c.fd, b)
	c.inspect(b[:max(n, 0)], true)
}

// inspect chooses a route by the first bytes. late says that the time for them has ended.
func (c *client) inspect(b []byte, late bool) {
	found := c.passages().Inspect(b, late || c.ended)
	if found.Wait {
		c.awaitFirst(int64(c.front.Timeouts.Handshake))
		return
	}
	c.w.loop.StopTimer(&c.timer)
	c.readable = true
	decrypts := c.listener.tls.Load() != nil
	switch {
	case found.Front != nil:
		c.take(found.Front, found.Name)
	case found.TLS == hello.TooLarge:
		c.fail(plan.HandshakeFailed)
		c.drop(true)
	case late && decrypts:
		c.fail(plan.HandshakeTimeout)
		c.drop(true)
	case found.TLS != hello.Whole && !decrypts && !c.front.TakesSessions():
		c.fail(plan.NoRoute)
		c.drop(true)
	default:
		c.passOver()
	}
}

// choose passes the connection on by the name that its client asks for, or by the protocols that it offers, or else goes on as without such routes.
func (c *client) choose(h *hello.Hello) {
	front := c.passages().Find(h)
	if front == nil {
		c.passOver()
		return
	}
	c.take(front, h.Name)
}

// take passes the connection on by a route. name is the one that the client asks for in TLS.
func (c *client) take(front *plan.Frontend, name []byte) {
	if len(name) > 0 {
		c.facts().Name = string(name)
	}
	c.front = front
	c.welcome()
}

// passOver goes on with a connection that no route takes: TLS ends here, or the frontend has a server for it, or the client is told that there is none.
func (c *client) passOver() {
	t := c.listener.tls.Load()
	if t != nil || c.front.TakesSessions() {
		c.secure(t)
		return
	}
	c.fail(plan.NoRoute)
	if _, e := loop.Recv(c.fd, c.w.in); e == 0 { // or closing would reset the connection, before the alert is read
		_, _ = loop.Send(c.fd, unrecognizedName, true)
		c.held = true
	}
	c.drop(false)
}

// unrecognizedName is TLS's alert for that (RFC 8446 6): it is fatal.
var unrecognizedName = []byte{21, 3, 3, 0, 2, 2, 112}
