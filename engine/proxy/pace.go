package proxy

import (
	"time"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// A pace watches how fast a client is while nothing but the client is waited for: first it is given the grace of min_rate, then
// every period of that length must bring its share of bytes. It is forgotten as soon as the server, or we, become what is waited for, so
// that a long poll or a slow server costs no client its connection.
//
// A period without a single byte is a pause: a phone in a tunnel, a download that was stopped. The client's time-out is the judge of it. Who goes on
// after a pause has two periods for the share of one, and no pause within them: a byte now and then is no pause.
//
// It costs nothing while things move: it is looked at when the client's timer fires, and only then is the kernel asked how much
// the client has acknowledged. That is also why it holds for spliced bodies, and for what a large send buffer has swallowed.
type pace struct {
	of     paced
	marked bool
	paused bool   // the last period was a pause
	back   bool   // the client has gone on after it, and has yet to bring its share
	due    int64  // of the next look
	limit  int64  // until when the phase may last at all, however fast; due <= limit while the timer stands at due
	mark   uint64 // bytes at the last look
}

// paced is what a client is expected to do.
type paced uint8

const (
	noPace        paced = iota
	sendsBody           // of a request
	takesResponse       // the socket is full
	takesRest           // of a response that is with the kernel already, between two requests
	takesLast           // the same, after our direction was closed
)

// minRate returns the bytes per second that a client has to reach.
func (c *client) minRate(what paced) uint64 {
	if what == sendsBody {
		return uint64(c.front.MinRate.Request)
	}
	return uint64(c.front.MinRate.Response)
}

// paced returns when the timer of a client that is waited for is to fire: at the end of its patience, or for a look before that.
func (c *client) paced(what paced, now int64) int64 {
	p := &c.pace
	p.limit = now + int64(c.front.Timeouts.Client)
	if c.minRate(what) == 0 {
		p.of = noPace
		return p.limit
	}
	if p.of != what {
		*p = pace{of: what, due: now + int64(c.front.MinRate.Grace), limit: p.limit}
	}
	return min(p.due, p.limit)
}

// await sets c's timer for a phase in which only the client is waited for.
func (c *client) await(what paced) {
	l := c.w.loop
	l.SetTimer(&c.timer, c.paced(what, l.Now()))
}

// Await sets c's timer for what its exchange waits for.
func (c *client) Await(what exchange.Awaited) {
	l := c.w.loop
	switch what {
	case exchange.Sending:
		c.await(sendsBody)
	case exchange.Taking:
		c.await(takesResponse)
	case exchange.Ending:
		c.rests(int64(c.front.Timeouts.Client))
	case exchange.Allowed:
		c.pace.of = noPace
		l.SetTimer(&c.timer, l.Now()+int64(c.front.Timeouts.Client))
	default:
		c.pace.of = noPace
		l.StopTimer(&c.timer)
	}
}

// rests sets c's timer for what follows a response: so long may it do nothing. The response may still be on its way then: a client that does not take
// it occupies the kernel's memory, and does not merely rest.
func (c *client) rests(most int64) {
	p, now := &c.pace, c.w.loop.Now()
	p.limit = now + most
	at := p.limit
	if c.front.MinRate.Response > 0 && p.of != takesRest {
		*p = pace{of: takesRest, due: now + int64(c.front.MinRate.Grace), limit: p.limit}
	}
	if p.of == takesRest {
		at = min(at, p.due)
	}
	c.w.loop.SetTimer(&c.timer, at)
}

// paceLastResponse applies min_rate to a client that has been lingered for. Otherwise it could hold
// the kernel's buffer by acknowledging a byte now and then.
func (c *client) paceLastResponse() {
	if c.pace.of == noPace && c.front.MinRate.Response > 0 {
		c.pace = pace{of: takesLast, due: c.w.loop.Now()}
	}
}

// look measures a client whose timer has fired for that.
func (c *client) look() {
	l, p := c.w.loop, &c.pace
	now, grace := l.Now(), int64(c.front.MinRate.Grace)
	if now < p.due {
		l.SetTimer(&c.timer, min(p.due, p.limit))
		return
	}
	var n uint64
	switch p.of {
	case sendsBody:
		n = uint64(c.x.In())
	case takesRest, takesLast:
		if loop.Unacked(c.fd) <= 1 {
			c.delivered()
			return
		}
		fallthrough
	default:
		var ok bool
		if n, ok = loop.Acked(c.fd); !ok { // this kernel does not say: the phase's timeout is all there is
			p.of = noPace
			l.SetTimer(&c.timer, p.limit)
			return
		}
	}
	p.due = now + grace
	if !p.keeps(n, c.minRate(p.of)*uint64(grace)/uint64(time.Second)) {
		c.tooSlow()
		return
	}
	l.SetTimer(&c.timer, min(p.due, p.limit))
}

// keeps ends a period, and says whether the client is fast enough. n is its bytes so far, and share what one period has to bring.
func (p *pace) keeps(n, share uint64) bool {
	switch short := p.marked && n-p.mark < share; {
	case !short:
		p.mark, p.marked, p.paused, p.back = n, true, false, false
	case n == p.mark && !p.back:
		p.paused = true
	case p.paused && !p.back:
		p.back = true
	default:
		return false
	}
	return true
}

// delivered goes on with a client that has taken all that was sent.
func (c *client) delivered() {
	if c.pace.of == takesLast {
		c.drop(false)
		return
	}
	c.pace.of = noPace
	c.w.loop.SetTimer(&c.timer, c.pace.limit)
}

// tooSlow cuts c off. A slow sender can be told why.
func (c *client) tooSlow() {
	if c.pace.of == sendsBody {
		c.pace.of = noPace
		c.x.Late(plan.SlowRequest)
		c.Settle()
		return
	}
	c.fail(plan.SlowResponse)
	c.drop(true)
}
