package proxy

import (
	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Room is how much of a response c takes now: a scratch, of which what does not fit the socket is kept, or nothing.
func (c *client) Room() int {
	if c.full {
		return 0
	}
	return exchange.ScratchSize
}

// Head sends the head of a response, with what follows in the same call.
func (c *client) Head(p *h1.Response, edits *h1.Edits, cookie []byte, more bool) bool {
	w := c.w
	o := &w.toClient
	*o = h1.ToClient{Edits: edits, Minor: c.minor, Cookie: cookie}
	last := false
	switch {
	case p.Status == 101:
		c.framing = h1.UntilClose
	case p.Status < 200:
		return c.interim(p)
	default:
		if c.rest != nil { // of a request that is answered without being read
			c.x.Took(int(min(int64(len(c.rest)), max(c.body.left, 0))))
			c.keep(c.skip(c.rest))
		}
		c.rest = nil
		c.framing = p.ClientBody(c.minor)
		if !c.x.Lasts(p) || c.framing == h1.UntilClose || w.draining || c.leaving() {
			c.closing = true
		}
		o.Close, o.Date, o.AltSvc = c.closing, w.date(), c.altSvc(c.x)
		last = message.Bodiless(p)
	}
	w.group.Out = p.AppendHead(w.group.Out[:0], o)
	if c.gathers = more && !c.full; c.gathers { // without room no piece follows, and others would use the scratch meanwhile
		return true
	}
	return c.put(w.group.Out, last)
}

// skip reads over the body of a request that is answered without it, if all of it is there, and returns what follows.
func (c *client) skip(rest []byte) []byte {
	body := c.body
	empty := body.body == h1.Length && body.left == 0
	for b := rest; (len(b) > 0 || empty) && !c.x.Body.Whole(); {
		p, n, e := body.next(b)
		if e != h1.OK {
			break
		}
		if b = b[n:]; p.Last {
			c.body = body
			c.x.Body.Skipped()
			return b
		}
	}
	return rest
}

// interim passes on a 1xx response.
func (c *client) interim(p *h1.Response) bool {
	w := c.w
	if c.minor == 0 || c.full { // HTTP/1.0 has none (RFC 9110 15.2); who has not even taken the last response will not miss this
		return true
	}
	if w.write(&c.conn, p.AppendHead(w.group.Out[:0], &w.toClient)) != ioOK {
		c.gone()
		return false
	}
	return true
}

// Write sends a piece of the response's body.
func (c *client) Write(p exchange.Piece) bool {
	out, whole := c.w.frame(&c.conn, c.framing, p)
	return !whole || c.put(out, p.Last)
}

// put sends a part of the response; last says that it is the end of it.
func (c *client) put(out []byte, last bool) bool {
	if len(out) == 0 {
		return true
	}
	c.x.Sent(len(out), last)
	// Most servers send a head and its body one after the other; and the end of the connection goes with the last bytes.
	follows := c.framing == h1.Length && !last
	if c.w.send(&c.conn, out, follows || c.closing && last && c.x.Body.Whole()) != ioOK {
		c.gone()
		return false
	}
	if follows {
		c.w.hold(c)
	}
	return true
}
