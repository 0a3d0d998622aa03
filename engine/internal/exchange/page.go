package exchange

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// answer is the server side that skein is itself: respond, redirect and error pages. Its answer is there as a whole, and the client takes it at its
// own pace like any other.
type answer struct {
	x     *Exchange
	body  []byte // what the client has not taken yet
	stays bool   // body is nobody's scratch
	kept  []byte // the same, on loan, when it was

	delayed bool // The answer is held back.
}

// answerHere answers the exchange with a whole response of our own. The server's, if there is one under way, is not wanted any more. stays says that
// the body is not in the scratch.
func (x *Exchange) answerHere(p *message.Response, edits *plan.Action, body []byte, stays bool) {
	x.detach(Closed)
	x.own.body, x.own.stays = body, stays
	x.to = &x.own
	x.answered = true
	x.countStatus(p.Status, false)
	var cookie []byte
	if x.Access.changesResponse() {
		own := *p // p may be shared.
		own.Fields = slices.Clone(p.Fields)
		p, cookie = &own, x.Access.addTo(&own, nil)
	}
	bodiless := message.Bodiless(p)
	x.noteResponse(p)
	if !x.from.Head(p, x.g.editor.Edits(edits, p, false, x.note, x.source()), cookie, !bodiless) {
		return
	}
	if bodiless {
		x.finish()
		return
	}
	x.stage = answering
	x.own.Resume()
}

// Resume gives what there is room for.
func (a *answer) Resume() {
	x := a.x
	for len(a.body) > 0 {
		n := min(x.from.Room(), len(a.body))
		if n == 0 {
			if !a.stays {
				a.kept = x.g.Buffers.Save(nil, a.body)
				a.body, a.stays = a.kept, true
			}
			return
		}
		p := Piece{Data: a.body[:n], Last: n == len(a.body)}
		a.body = a.body[n:]
		if !x.Download(p) {
			return
		}
	}
}

// End gives back what was kept.
func (a *answer) End(End, plan.Failure) {
	if a.kept != nil {
		a.x.g.Buffers.Put(a.kept)
	}
	a.body, a.kept = nil, nil
}

// Begin, Room and Write have nothing to do: there is no connection, and nobody waits for the request's body.
func (a *answer) Begin(*Exchange, []byte, bool) bool { return true }
func (a *answer) Room() int                          { return 0 }
func (a *answer) Write(Piece) bool                   { return false }

// meaning is what an error page says after its status: before and after stand around the name of the backend.
func meaning(kind plan.Failure) (before, after string) {
	switch kind {
	case plan.NoServer:
		return "no server of backend ", " is usable"
	case plan.ConnectRefused, plan.ConnectTimeout, plan.ConnectError:
		return "no server of backend ", " could be reached"
	case plan.OutOfMemory:
		return "the load balancer has too little memory for more of your requests to backend ", " at the moment"
	case plan.OutOfDescriptors:
		return "the load balancer has no file descriptor or port left for a connection to backend ", " at the moment"
	case plan.QueueTimeout:
		return "every server of backend ", " is busy, and none became free in time"
	case plan.QueueFull:
		return "every server of backend ", " is busy, and the queue is full"
	case plan.OverLimit:
		return "backend ", " has reached its maximum number of requests"
	case plan.CircuitOpen:
		return "backend ", " has failed too many requests, and gets none for a moment"
	case plan.ServerClosed:
		return "a server of backend ", " closed the connection before it responded"
	case plan.ServerMalformed:
		return "a server of backend ", " gave a response that is not valid HTTP: "
	case plan.ResponseTimeout:
		return "a server of backend ", " did not respond in time"
	case plan.ServerTimeout:
		return "a server of backend ", " did not take the request in time"
	case plan.MarkedDown:
		return "a server of backend ", " failed before it responded"
	case plan.HeadersTimeout:
		return "the head of the request did not arrive in time", ""
	case plan.RateLimit:
		return "you have sent too many requests", ""
	case plan.ConnectionLimit:
		return "you have too many open connections", ""
	case plan.Misdirected:
		return "this connection is not for that host; open a new one", ""
	case plan.ClientUnproven:
		return "this needs a client certificate", ""
	case plan.BodyTooLarge:
		return "the body of the request is too large", ""
	case plan.Unauthorized:
		return "this needs a name and a password", ""
	case plan.NeedsGroupReadable:
		return "the file is not readable for all users", ""
	case plan.NoRoute:
		return "a server of backend ", " has sent an X-Accel-Redirect that no internal route can serve"
	case plan.Internal:
		return "the body of the request could not be stored", ""
	case plan.PasswordsFull:
		return "too many logins at the moment; try again", ""
	case plan.AuthService:
		return "your login cannot be checked at the moment; try again", ""
	case plan.NotCached:
		return "the request asks only for a cached response, and there is none", ""
	case plan.SlowRequest:
		return "the body of the request arrived too slowly", ""
	case plan.ClientTimeout:
		return "the body of the request did not arrive in time", ""
	}
	return "", ""
}

var (
	location    = []byte("Location")
	proxyStatus = []byte("Proxy-Status") // RFC 9209
	contentType = []byte("Content-Type")
	plainText   = []byte("text/plain; charset=utf-8")
	retryAfter  = []byte("Retry-After")
	challenge   = []byte("WWW-Authenticate")
)

// Page answers the exchange with an error page, and counts why; e says more about malformed messages. An answer that is already on its way can only
// be cut off, and so can a TCP session. The caller settles the client. With a page from a backend, the exchange goes on.
func (x *Exchange) Page(status int, kind plan.Failure, e message.Error) {
	x.errorPage(errorPage{status: status, kind: kind, malformed: e})
}

// errorPage describes an error that skein answers by itself.
type errorPage struct {
	status      int
	kind        plan.Failure
	malformed   message.Error
	text        string // It replaces the usual text of kind, unless it is empty.
	name, value []byte // The page has this header, unless value is nil.
}

// errorPage is Page with all that a page can have.
func (x *Exchange) errorPage(e errorPage) {
	g, status, kind := x.g, e.status, e.kind
	if x.stage == hearing { // what is wrong with the rest of a request is nothing for who has its answer
		x.finish()
		return
	}
	if kind.Blames() {
		x.Attempt.reportToBreaker(true)
	}
	if status >= 500 && kind != plan.NotCached && !x.answered && x.filters.cache.coversFailure() {
		return
	}
	if ofBackend(kind) && x.reroute.fetchPage(status, kind) {
		return
	}
	x.Fail(kind)
	if x.answered || x.session {
		x.cut(Reset)
		return
	}
	if p := x.pages().PageFor(status, false); p != nil {
		x.show(p, e, x.ownEdits())
		return
	}
	reason := http.StatusText(status)
	before, after := meaning(kind)
	if status == http.StatusLengthRequired {
		before = "there is no room to store a body of this size; send it with a Content-Length"
	}
	if e.text != "" {
		before, after = e.text, ""
	}
	b := strconv.AppendInt(g.body[:0], int64(status), 10)
	b = append(append(append(b, ' '), reason...), ": "...)
	b = append(b, before...)
	if after != "" && x.Backend() != nil {
		b = strconv.AppendQuote(b, x.Backend().Name)
		b = append(b, after...)
	}
	if e.malformed != message.OK {
		b = append(b, e.malformed.Meaning()...)
	}
	if cause := x.Access.explanation(); len(cause) > 0 {
		b = append(append(b, '\n'), cause...)
	}
	b = append(b, '\n')
	p := &g.page
	message.Answer(p, status, reason, int64(len(b)), x.head)
	message.Add(p, contentType, plainText)
	if e.value != nil {
		message.Add(p, e.name, e.value)
	}
	g.body = b
	x.answerHere(p, x.ownEdits(), b, false)
}

// pages is what has the pages for x: the route, once there is one.
func (x *Exchange) pages() *plan.Action {
	if x.action == nil || x.action == admission.ToHTTPS {
		return x.Front.Unrouted()
	}
	return x.action
}

// ownEdits returns the action whose response_headers apply to an error or a redirect of skein itself.
func (x *Exchange) ownEdits() *plan.Action { return x.pages().OwnErrors() }

// show answers with an operator's page in the place of an error page, or of a server's answer.
func (x *Exchange) show(p *plan.Page, e errorPage, edits *plan.Action) {
	g, status := x.g, e.status
	made, room := p.Make(status, x.note, g.body)
	g.body = room
	if p.Redirects() {
		status = http.StatusFound
	}
	message.Answer(&g.page, status, http.StatusText(status), int64(len(made.Body)), x.head)
	if p.Redirects() {
		message.Add(&g.page, location, made.Location)
	} else {
		message.Add(&g.page, contentType, made.ContentType)
	}
	if e.value != nil {
		message.Add(&g.page, e.name, e.value)
	}
	x.answerHere(&g.page, edits, made.Body, false)
}

// reply answers with what the plan has prepared, when the time for it has come.
func (x *Exchange) reply(r *plan.Reply) {
	if x.own.delays(r.Delay) {
		x.Fail(plan.Delayed)
		return
	}
	x.replyNow(r)
}

func (x *Exchange) replyNow(r *plan.Reply) {
	if r.Error {
		if p := x.action.PageFor(r.Status, false); p != nil {
			x.show(p, errorPage{status: r.Status}, x.action)
			return
		}
	}
	var edits *plan.Action // r has the edits, unless they differ between requests.
	if x.action.EditsEachReply() || r.Varies() {
		edits = x.action
	}
	if !r.Varies() {
		x.answerHere(r.Head(x.head), edits, r.Body, true)
		return
	}
	g := x.g
	made, room := r.Make(x.note, g.body)
	g.body = room
	message.Answer(&g.page, r.Status, http.StatusText(r.Status), int64(len(made.Body)), x.head)
	if made.Location != nil {
		message.Add(&g.page, location, made.Location)
	}
	message.Add(&g.page, contentType, made.ContentType)
	x.answerHere(&g.page, edits, made.Body, false)
}
