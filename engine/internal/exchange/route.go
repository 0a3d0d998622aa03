package exchange

import (
	"net/netip"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// Begin answers the request q, or finds who does. The first byte of it came at first, in the loop's time, and its head took n bytes. The exchange may
// be over when it returns.
func (x *Exchange) Begin(q *message.Request, first int64, n int) {
	x.head = string(q.Method) == "HEAD"
	x.body, x.whole, x.expects = q.Body, q.Body == message.NoBody, q.Expect100
	x.length = q.Length
	x.stats().Requests.Inc()
	if x.Front.Trusted != nil {
		x.addr = x.Front.Client(q, x.Peer.Addr())
	}
	if x.Front.Vouched != nil {
		x.g.withheld = x.Front.Vouched.Withhold(x.g.withheld[:0], q)
	}
	proof := x.choose(q)
	x.open(first)
	x.Took(n)
	x.noteRequest(q)
	if x.Front.Traced && !x.action.Untraced {
		x.beginTrace(q)
	}
	if !x.passes(q, proof) {
		return
	}
	if x.chooseEncoding(q); x.Front.Compresses {
		x.restoreTags(q)
	}
	most := x.maxBody()
	switch {
	case x.action == &againWithTLS:
		x.sendToHTTPS(q)
	case most > 0 && q.Body == message.Known && q.Length > most:
		x.bodyTooLarge()
	case x.backend == nil && (x.login != nil || x.action.Reply.Delay > 0):
		text, _, ok := x.from.Start(x.g.Out[:0]) // the rest of what was read is kept
		switch {
		case !ok:
		case x.login != nil:
			x.await(text)
		default:
			x.reply(x.action.Reply)
		}
	case x.backend == nil:
		x.reply(x.action.Reply)
	default:
		x.toBackend(q)
	}
}

// choose finds what is to be done with a request, and the backend that answers it. proof says that an authority asks whether the name is ours: no redirect,
// no route and no limit is between it and the answer.
func (x *Exchange) choose(q *message.Request) (proof bool) {
	g := x.g
	switch answer := g.Challenges.Answer(q.Path); {
	case answer != nil:
		x.action, proof = g.route.Take(answer), true
	case x.toHTTPS(q):
		x.action = g.route.Take(&againWithTLS)
	default:
		x.action = x.route(x.Front, q)
	}
	x.programs = nil
	if x.backend = x.action.Backend; x.action.Split != nil {
		x.backend = x.split(x.action.Split, q)
		x.key, x.keyed = [16]byte{}, false // of another backend's table, perhaps
	} else if x.action.Map != nil {
		x.backend = g.route.Mapped
	}
	if x.backend != nil {
		x.Front.JudgeFiles(x.backend, &g.route)
	}
	guards := &g.route.Guards
	x.needs, x.forBars, x.bars = guards.Login, guards.ForBars, append(x.bars, guards.Bars...)
	return proof
}

// route finds the action for q among the routes of f.
func (x *Exchange) route(f *plan.Frontend, q *message.Request) *plan.Action {
	s := &x.g.route
	s.SNI, s.Scheme, s.Port, s.Certificate = x.SNI, x.asked(q), x.Port, x.Certificate
	if x.Front.UsesDestination {
		s.Destination = x.destination()
	}
	return f.Route(q, x.addr, s)
}

// destination is the address that the client connected to, if its side has one.
func (x *Exchange) destination() netip.Addr {
	if c, ok := x.from.(interface{ Destination() netip.Addr }); ok {
		return c.Destination()
	}
	return netip.Addr{}
}

// passes says that the client may have what the route leads to. Else it has been told.
func (x *Exchange) passes(q *message.Request, proof bool) bool {
	switch {
	case x.action.Drop != config.Answered:
		x.drop(x.action.Drop, plan.Dropped)
		return false
	case !proof && x.action != &againWithTLS && !x.identified(q):
		return false
	case x.action.Values != nil && !x.noteValues(q):
		return false
	}
	if !proof && (x.Surplus != nil || x.Front.Limits != nil || x.action.Limits != nil || len(x.g.route.Guards.Limits) > 0) {
		if l, why := x.tooMuch(q); l != nil {
			x.refuse(l, why)
			return false
		}
	}
	return x.admits(q)
}

// identified says that the client has proved in TLS what q wants to know of it. Else the request has been answered.
func (x *Exchange) identified(q *message.Request) bool {
	switch {
	case x.TLS && x.Front.Selective() && x.misdirected(q):
		x.Page(421, plan.Misdirected, message.OK)
	case x.Certificate == nil && (x.g.route.Guards.Certificate || x.Front.NeedsCertificate(q, &x.g.route)): // also where TLS does not end here
		x.Page(403, plan.ClientUnproven, message.OK)
	default:
		return true
	}
	return false
}

// misdirected reports whether the request is for a host that its connection does not lead to. Over
// TCP, the routes by name have seen the connection's own name. Over QUIC they have not.
func (x *Exchange) misdirected(q *message.Request) bool {
	return x.Front.Misdirected(q, x.SNI, &x.g.route) || x.Major == 3 && x.Front.PassesThrough(x.SNI)
}

// toBackend sends a request to a server of the backend to which it was routed.
func (x *Exchange) toBackend(q *message.Request) {
	g := x.g
	if b := x.action.Bandwidth; b != nil {
		x.slowDown(b, q)
	}
	x.idempotent, x.priority = message.Idempotent(q.Method), x.action.Priority
	x.upgrade = q.Upgrade != nil
	x.backend.Earn(g.ID)
	x.classify(q)
	if x.Front.Caches {
		x.noteAddress(q)
	}
	x.keepOriginal(q)
	if x.action.Rewrite != nil && !x.rewrite(q) {
		return
	}

	x.change(x.action.RequestChanges, &q.Head)
	g.addr = x.Peer.Addr().AppendTo(g.addr[:0])
	g.toServer.Edits, g.toServer.For, g.toServer.Proto = x.edits(x.action.Request, x.action.RequestLines), g.addr, x.scheme()
	g.toServer.Trace = x.traceLine(q)
	g.toServer.Via = x.Front.Trusted != nil && x.Front.Trusts(x.Peer.Addr())
	text, more, ok := x.from.Start(q.AppendHead(g.Out[:0], &g.toServer))
	if ok && x.Front.Vouched != nil {
		text = x.stripTrailers(text)
	}
	switch {
	case !ok || !x.looksUp() && !x.enter():
	case x.login != nil:
		x.await(text)
	default:
		x.proceed(text, more)
	}
}

// scheme is what the client asked by.
func (x *Exchange) scheme() string {
	if x.TLS {
		return "https"
	}
	return "http"
}

// BeginSession finds a server for a TCP session. Nothing is read from the client until it is connected.
func (x *Exchange) BeginSession() {
	x.session, x.whole, x.fresh = true, true, true
	if l, why := x.tooMuch(nil); l != nil {
		x.refuse(l, why)
		return
	}
	x.backend, x.priority = x.Front.Backend, x.Front.Priority
	x.stats().Requests.Inc()
	x.open(x.g.Loop.Now())
	if x.backend == nil {
		x.Fail(plan.NoServer)
		x.cut(Reset)
		return
	}
	if b := x.Front.Bandwidth; b != nil {
		x.slowDown(b, nil)
	}
	x.classify(nil)
	if x.enter() {
		x.dispatch(nil, false)
	}
}
