package exchange

import (
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// Interim passes on a 1xx response, of which there may be several before the real one. It returns false when the client is gone.
func (x *Exchange) Interim(p *message.Response) bool {
	if p.Status == 100 {
		x.expects = false
	}
	return x.from.Head(p, nil, nil, false)
}

// Respond takes the head of the server's response; more says that a piece of its body follows in the same call. It returns false when no more of it
// is wanted: it has no body, the client is gone, or the request goes to another server instead.
func (x *Exchange) Respond(p *message.Response, more bool) bool {
	x.g.Loop.StopTimer(&x.timer)
	x.awaiting = false
	x.judge(p.Status)
	x.outcome(p.Status, plan.None)
	if p.Status >= 500 && x.backend.Retries.Status(p.Status) && x.mayRepeat() {
		x.repeat(Whole, plan.NoServer)
		return false
	}
	x.reportToBreaker(plan.Unable(p.Status))
	x.remember()
	if k := x.cached; k != nil && k.settles(p) || x.redirectInside(p) {
		return false
	}
	if p.Status >= 400 {
		if x.fetchPage(p.Status, plan.None) {
			return false
		}
		if page := x.action.PageFor(p.Status, x.backend.Files == nil); page != nil { // what files answer is our own
			x.rec.server.Status[min(p.Status/100, 5)].Inc()
			x.ForgetRequest()
			x.show(page, p.Status, x.edits(x.action.ResponseEdits(p.Status)))
			return false
		}
	}
	if x.held == 0 {
		x.ForgetRequest()
	}
	bodiless := message.Bodiless(p)
	more = more && !x.slowsResponse()
	if !x.answer(p, more && !bodiless) {
		return false
	}
	if bodiless {
		x.finish()
		return false
	}
	if !more {
		x.stage = answering
	}
	return true
}

// Switches says that a response may turn the exchange into a tunnel (101).
func (x *Exchange) Switches() bool { return x.upgrade && x.whole }

// Upgrades says that the client asks for a tunnel.
func (x *Exchange) Upgrades() bool { return x.upgrade }

// Switch takes the head of the response that does; more says that bytes of the new protocol follow in the same call. The sides join each other, and say so by Joined.
func (x *Exchange) Switch(p *message.Response, more bool) bool { return x.answer(p, more) }

// answer gives the client the head of its server's response.
func (x *Exchange) answer(p *message.Response, more bool) bool {
	if p.Status/100 == 3 || p.Status == 201 {
		x.comeHome(p)
	}
	x.rememberGiven(p)
	x.answered = true
	x.rec.answered = x.g.Loop.Now()
	if x.keptStatus != 0 {
		x.keepStatus(p)
	} else {
		x.countStatus(p.Status, true)
	}
	k := x.cached
	caches, bodiless := k != nil && k.rules != nil, message.Bodiless(p)
	records := caches && k.records(p)
	if !x.give(p, x.cookie(), more) || caches && !k.record(bodiless, records, more) {
		return false
	}
	if x.backend.FastCGI != nil && !bodiless {
		x.spooler.begin(x, more)
	}
	return true
}

// give gives the client the head of a response, as its route has it.
func (x *Exchange) give(p *message.Response, cookie []byte, more bool) bool {
	if x.fields != nil {
		x.addKept(p)
	}
	x.change(x.action.ResponseChanges, &p.Head)
	if x.action.Rewrite != nil && x.backend.Files == nil { // Files redirect to the client's own path.
		x.relocate(p)
	}
	slowed := x.slowsResponse() && p.Status != 101 && !message.Bodiless(p)
	compressed := x.action.Compression != nil && x.compresses(p)
	if p.Status == 304 && x.Own() {
		p.Length = -1 // It was there for compresses.
	}
	if !x.from.Head(p, x.edits(x.action.ResponseEdits(p.Status)), cookie, more) {
		return false
	}
	if slowed {
		x.brake.begin()
	}
	if compressed {
		x.compressor.begin(x, more)
	}
	x.forgetNote()
	return true
}

// Download passes a piece of the response's body on to the client. It returns false when no more of it is wanted: that was the last one, or the
// client is gone.
func (x *Exchange) Download(p Piece) bool {
	if !x.from.Write(p) {
		return false
	}
	if x.relayed {
		return x.heard(p)
	}
	if p.Last {
		if !x.outlasts() {
			x.finish()
		}
		return false
	}
	if !p.More {
		x.stage = answering
	}
	return true
}

// Downloaded ends an exchange of which the last piece of the response has gone past it to the client.
func (x *Exchange) Downloaded() { x.finish() }

// Lasts says that the client's connection can go on behind p, the response: the request is read to its end, or will be.
func (x *Exchange) Lasts(p *message.Response) bool {
	_, hears := x.to.(Hearer)
	return x.whole || hears && p.KeepAlive && !x.expects
}

// Deaf ends an exchange whose server has answered, and takes no more of the request.
func (x *Exchange) Deaf() { x.finish() }

// CutOff ends a response that can not be completed. The client must see that: its connection is reset, since to close it would
// look like the proper end of a body without a length. But it gets what there was of the response: to a server that resets the
// connection because it has not read all of the request, it was whole.
func (x *Exchange) CutOff(kind plan.Failure) {
	x.g.failure(x.target, kind)
	x.Fail(kind)
	x.cut(Behind)
}

// GivenUp ends an exchange that its server has given up on purpose, with a reason that the client can be told in the same way.
func (x *Exchange) GivenUp() {
	x.Fail(plan.ServerClosed)
	x.cut(Reset)
}

// Malformed answers for a server that does not speak its protocol.
func (x *Exchange) Malformed(e message.Error) {
	x.rec.server.Malformed[e].Inc()
	if x.answered {
		x.CutOff(plan.ServerMalformed)
		return
	}
	x.g.failure(x.target, plan.ServerMalformed)
	x.Page(502, plan.ServerMalformed, e)
}
