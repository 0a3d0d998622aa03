// Package exchange is one request and its response, or one TCP session, between a side that asks and a side that answers: routes, limits, queue,
// stickiness, retries, statistics and the line in the access log.
//
// It knows neither sockets nor versions of HTTP: the sides do (Client, Server), each as an implementation of its own. The one rule: a side is given
// no more than it has room for, so that who is slow on one side slows down the other and fills no memory.
package exchange

import (
	"net/netip"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/internal/spool"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// Exchange lives on one loop and is used again when it is over. Its sides must not touch it after that: Begin, Respond and Download say whether it
// is, and End tells the other side.
type Exchange struct {
	g      *Group
	serial uint64 // of this use: tells a stale reference
	timer  loop.Timer
	next   *Exchange // of those that are not in use
	use
	own answer // when it is answered here

	gathering gathering // while it waits for the rest of a request

	compressor compressor // before the client, when its response is compressed
	spooler    spooler    // It stands before all others, in responses of FastCGI servers.
	brake      *brake     // before that; nil: it has never been needed

	serverName []byte       // dispatch sets it.
	watched    []plan.Watch // by limits on errors; empty when it is over
	bars       []plan.Bar   // These files must not answer. It is empty when the exchange is over.
}

// Origin is where an exchange comes from.
type Origin struct {
	Front   *plan.Frontend // as it was when the exchange began
	Peer    netip.AddrPort // who is connected
	SNI     string         // that the client asked for in TLS, in lower case
	Port    uint16         // the listener's
	TLS     bool           // between the client and us
	Keeps   bool           // the client has a server side for itself: see Keeper
	Later   bool           // its connection has carried another exchange, and it knows what it means when such a one ends without an answer
	Major   uint8          // of the version, for the access log; 0: 1
	Minor   uint8
	Surplus *plan.Limit // of which the connection is one too many; nil: none

	Certificate *plan.Certificate // that the client has shown; nil: none
}

// use is what is forgotten when an exchange is over.
type use struct {
	Origin
	from  Client
	to    Server // nil: none yet, or no more
	stage stage
	addr  netip.Addr // who the client is: the peer, or what a trusted proxy says of the request

	action   *plan.Action
	cached   *cached // nil: the cache has nothing to do with it
	note     []byte  // what texts want to know of the request; on loan
	trace    *trace  // nil: it is a part of none
	login    *login  // its password is being checked; nil: it is not
	backend  *plan.Backend
	programs *config.Programs // See Programs.
	target   *plan.Server     // that the exchange counts as active on; nil: none

	// The login that the request needs, over all its readings.
	needs     plan.Login
	forBars   bool         // It is needed only for bars.
	user      []byte       // The client has sent this name.
	loginPage *plan.Reply  // The forward_auth service has refused it with this answer.
	barredBy  *plan.Action // This route bars the file that was found. nil: the login does.

	// The request.
	session    bool // there is none: bytes flow both ways, unread
	head       bool // HEAD
	idempotent bool
	upgrade    bool // asked for, and passed on
	relayed    bool // a tunnel whose bytes pass through the exchange
	ended      bool // and whose server has said all
	body       message.Body
	length     int64         // of its body, where that is known
	uploaded   int64         // bytes of it that have come
	gathered   bool          // it is as whole as its server wants it
	complete   bool          // and that is all of it
	held       int           // how much of req the server has, while the rest of what was gathered waits for room there; 0: nothing does
	counted    int           // of req in Group.gathered
	whole      bool          // it has been read to its end
	encoding   coding.Coding // in which the client would like the response, of those that its route has
	takesGzip  bool          // The client and the route also have gzip.
	expects    bool          // the client sends no body before it has been told 100 (Continue)
	req        []byte        // head and body as far as sent, for as long as they may have to be sent (again); on loan

	upload    *spool.Spool  // It has what follows req of a gathered body; nil: nothing does.
	original  []byte        // This is the head before the route's changes, if it is kept; on loan.
	tagged    bool          // The request has If-None-Match.
	hasCoding coding.Coding // Its tags are those of a response in this coding.

	// The way to a server.
	tried     uint64 // servers that cannot be reached, by index
	retries   int
	reason    plan.Failure   // why the last server could not be reached
	failed    bool           // just now
	fresh     bool           // no idle connection: one has just failed
	moves     uint8          // connections that had served enough requests before its turn came
	waiting   bool           // for a place on a server that is full
	called    bool           // it has waited, and it is its turn
	entered   bool           // counted by its backend
	admission plan.Admission // by its backend's circuit breaker, until that has the result
	placed    bool           // it has a place on its server itself, not by a connection
	proving   bool           // a session that has not shown yet whether its server answers
	hashed    bool
	hash      uint64
	key       [16]byte // into the sticky table
	keyed     bool
	stuck     *plan.Server // where stickiness says that it belongs; nil: nowhere yet
	learn     bool         // a client that is new, or had to move, is told or remembered
	nextW     *Exchange    // in the queue
	prevW     *Exchange

	priority int16 // there: the lowest goes first

	braked  bool        // it has a bandwidth
	delayed bool        // its answer is held back
	beyond  *plan.Limit // that is why; nil: its route says so
	again   int64       // when the limit would let it pass

	// The response.
	answered   bool            // its head has gone out, at least in part
	awaiting   bool            // its deadline has been set
	fetched    bool            // it is a page from a backend: a request gets only one
	fields     []message.Field // They are kept from a response with X-Accel-Redirect.
	keptStatus uint16          // of the error, which that page is sent with; 0: the backend's

	rec record
}

// stage is how far an exchange has come with the side that answers.
type stage uint8

const (
	noServer   stage = iota
	connecting       // to a server
	asked            // the response's head is waited for
	answering        // its body is on its way
	hearing          // it is complete, and the server goes on taking the request's body
	tunnel           // bytes flow both ways, unread
)

// New returns an exchange for a client, which says more about itself in Origin and begins it.
func (g *Group) New(from Client, front *plan.Frontend, peer netip.AddrPort) *Exchange {
	x := g.spare
	if x == nil {
		x = &Exchange{g: g}
		x.timer.Owner = x
	} else {
		g.spare, x.next = x.next, nil
	}
	x.from, x.Front, x.Peer, x.addr = from, front, peer, peer.Addr()
	return x
}

// free gives back all that x holds, and x itself.
func (x *Exchange) free() {
	g := x.g
	x.ForgetRequest()
	x.forgetNote()
	if x.original != nil {
		g.Buffers.Put(x.original)
	}
	if x.upload != nil {
		x.upload.Close()
	}
	if x.spooler.x != nil {
		x.spooler.stop()
	}
	if x.trace != nil {
		x.endTrace()
	}
	if x.compressor.coding != coding.Identity {
		x.compressor.stop()
	}
	if x.cached != nil {
		x.cached.free()
	}
	x.leave()
	if x.entered {
		x.backend.Exit()
	}
	if x.delayed {
		x.endDelay()
	}
	if x.braked {
		x.brake.stop()
	}
	g.Loop.StopTimer(&x.timer)
	x.use = use{}
	x.watched, x.bars = x.watched[:0], x.bars[:0]
	x.serial++
	x.next, g.spare = g.spare, x
}

// finish ends an exchange whose response has been handed to the client completely, unless its server wants the rest of the request all the same.
func (x *Exchange) finish() {
	if to, ok := x.to.(Hearer); ok && !x.whole && !x.expects && x.stage != hearing && to.Hears() {
		x.stage = hearing
		x.Conclude()
		return
	}
	from, how, why := x.from, Whole, x.rec.cause
	if !x.whole {
		how = Closed
	}
	x.Conclude()
	x.detach(how)
	x.free()
	from.End(how, why)
}

// Abandon gives up an exchange whose client is gone or about to be: its server's side can be in any state, and is closed or reset.
func (x *Exchange) Abandon(how End) {
	if x.rec.open {
		x.Fail(plan.Internal) // unless somebody knew better
	}
	if x.waiting {
		x.unqueue()
	}
	x.giveUpLogin()
	x.Conclude()
	x.detach(how)
	x.free()
}

// detach ends the server's part: another one is to answer, or nobody.
func (x *Exchange) detach(how End) {
	if x.held > 0 {
		x.held, x.whole = 0, x.complete
	}
	if to := x.to; to != nil {
		x.to = nil
		to.End(how, x.rec.cause)
	}
	if x.placed {
		x.placed = false
		x.target.Release()
		x.g.Freed(x.target)
	}
}

// cut ends x so that the client cannot take it for the proper end.
func (x *Exchange) cut(how End) {
	from, why := x.from, x.rec.cause
	x.Abandon(Reset)
	from.End(how, why)
}

// Again gives x another turn at the end of the iteration.
func (x *Exchange) Again() { x.g.Again(x, x.serial) }

// Run has both sides go on. It implements Runner.
func (x *Exchange) Run(serial uint64) {
	if x.serial != serial {
		return
	}
	from := x.from
	if x.held > 0 {
		x.ResumeRequest()
	} else {
		from.Resume()
	}
	if x.serial == serial {
		x.ResumeResponse()
	}
	from.Settle()
}

// ResumeResponse has the response go on: the client takes more.
func (x *Exchange) ResumeResponse() {
	serial := x.serial
	ready := x.compressor.coding == coding.Identity || x.compressor.goOn()
	if k := x.cached; ready && k != nil && k.recorder.active() {
		ready = k.recorder.goOn()
	}
	if x.spooler.x != nil && x.serial == serial {
		ready = x.spooler.goOn(ready)
	}
	if ready && x.to != nil {
		x.to.Resume()
	}
}

// ResumeRequest has the request's body go on: the server takes more.
func (x *Exchange) ResumeRequest() {
	if x.held > 0 && !x.hand() {
		return
	}
	if !x.whole {
		x.from.Resume()
	}
}

// From is the side that has asked.
func (x *Exchange) From() Client { return x.from }

// Asker is the client itself, whatever stands before it.
func (x *Exchange) Asker() Client {
	for c := x.from; ; {
		switch before := c.(type) {
		case *recorder:
			c = before.Client
		case *compressor:
			c = before.Client
		case *spooler:
			c = before.Client
		case *brake:
			c = before.Client
		default:
			return c
		}
	}
}

// To is the side that answers; nil: none yet, or no more.
func (x *Exchange) To() Server { return x.to }

// Own says that skein answers by itself.
func (x *Exchange) Own() bool {
	return x.to == Server(&x.own) || x.cached != nil && x.to == Server(&x.cached.stored)
}

// Backend is where the request was routed; nil: it is answered here.
func (x *Exchange) Backend() *plan.Backend { return x.backend }

// Head says that the request is HEAD: the response has no body.
func (x *Exchange) Head() bool { return x.head }

// Body says how the request's body goes to the server.
func (x *Exchange) Body() message.Body { return x.body }

// Whole says that the request has been read to its end.
func (x *Exchange) Whole() bool { return x.whole }

// Expects says that the client sends no body before it has been told to go on.
func (x *Exchange) Expects() bool { return x.expects }

// Address is who the client is: the peer, or what a trusted proxy says of the request.
func (x *Exchange) Address() netip.Addr { return x.addr }
