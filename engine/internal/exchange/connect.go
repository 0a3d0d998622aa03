package exchange

import (
	"time"

	"github.com/skeinlb/skein/engine/plan"
)

// connect begins a connection to s, on which x has a place. It returns false, with the place given back, when it fails at once.
func (x *Exchange) connect(s *plan.Server) bool {
	g := x.g
	x.attempt(s, x.req)
	to, ready, why := g.Host.Connect(x, s, x.backend)
	if to == nil {
		x.couldNot(why)
		return false
	}
	x.to, x.stage = to, connecting
	x.rec.dialing = g.Loop.Now()
	if x.placed = ready; ready {
		x.Connected()
		return true
	}
	g.Loop.SetTimer(&x.timer, g.Loop.Now()+int64(x.backend.Timeouts.Connect))
	return true
}

// Connected goes on with a connection that has come about: the request is sent over it.
func (x *Exchange) Connected() {
	g, serial := x.g, x.serial
	g.Loop.StopTimer(&x.timer)
	if x.placed { // on one that others have, too
		x.rec.server.Reused.Inc()
	} else {
		x.rec.server.Connections.Inc()
	}
	x.dialed()
	if x.session && x.leastTime() { // of a session no more is known
		x.target.Answered(g.Loop.Now(), time.Duration(g.Loop.Now()-x.rec.dialing))
	}
	x.stage = asked
	if !x.to.Begin(x, x.opening(x.req), false) {
		x.to = nil
		x.Lost(false)
		return
	}
	if x.serial == serial {
		x.ResumeRequest()
	}
}

// Unreached goes on after a connection that did not come about: nothing of the request has been sent.
func (x *Exchange) Unreached(why plan.Failure) {
	x.couldNot(why)
	x.detach(Closed)
	if x.retryElsewhere(x.target) {
		x.dispatch(x.req, false)
		return
	}
	x.unreachable()
}

// couldNot notes that the server could not be reached.
func (x *Exchange) couldNot(why plan.Failure) {
	now := x.g.Loop.Now()
	x.reason, x.failed = why, true
	x.outcome(0, why)
	if x.to != nil { // it was under way
		x.rec.lost += now - x.rec.dialing
	}
	x.punish(now)
	x.g.failure(x.target, why)
}

// Joined says that the two sides have been joined to a tunnel: from here on bytes flow both ways, past the exchange.
func (x *Exchange) Joined() {
	x.reportToBreaker(false)
	x.ForgetRequest()
	x.remember()
	x.stage = tunnel
	x.g.Loop.StopTimer(&x.timer)
	x.proving = x.session && x.target.Outlier != nil
}

// Proving says that it is not known yet whether the server of a session answers.
func (x *Exchange) Proving() bool { return x.proving }

// Proved says that a session ended, or its client did, before that could be known.
func (x *Exchange) Proved() { x.proving = false }

// Prove judges a session by its first word from the server.
func (x *Exchange) Prove(answers bool) {
	x.proving = false
	if answers {
		x.target.Succeeded()
	} else {
		x.g.failure(x.target, plan.ServerClosed)
	}
}
