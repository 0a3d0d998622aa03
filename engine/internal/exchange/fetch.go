package exchange

import (
	"bytes"
	"net/http"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// ofBackend says that a request was admitted, and its backend has failed. A request that skein has refused must not reach a backend by way of a page.
func ofBackend(kind plan.Failure) bool {
	switch kind {
	case plan.NoServer, plan.CircuitOpen, plan.QueueFull, plan.QueueTimeout, plan.ServerClosed, plan.ServerMalformed, plan.ResponseTimeout, plan.ServerTimeout, plan.MarkedDown:
		return true
	}
	return kind.Connecting()
}

// retainForPage keeps the request in text, if a page may be fetched with it.
func (x *Exchange) retainForPage(text []byte) {
	if !x.session && len(x.pages().Pages) > 0 {
		x.Body.retain(text)
	}
}

// fetchPage hands the exchange on to the backend of the page for that status; why is None for a server's answer. It returns false, with nothing
// changed, if there is no such page or the request cannot be sent there.
func (r *reroute) fetchPage(status int, why plan.Failure) bool {
	x := r.x
	if x.action == nil { // no route was chosen
		return false
	}
	if r.fetched || x.answered || x.session || x.Body.kept() == nil || x.filters.cache.renews() {
		return false
	}
	page := x.action.FetchedPageFor(status, why == plan.None && x.Backend().Files == nil)
	if page == nil || !r.mayFetch(page, status) {
		return false
	}
	text := r.pageRequest(page, x.filters.cache.withoutValidators(x.Body.kept()))
	if text == nil {
		return false
	}
	if why == plan.None {
		x.rec.server.Status[min(status/100, 5)].Inc()
		x.detach(Whole)
	} else {
		x.trace.outcome(0, why)
		x.detach(Closed)
	}
	r.restart(status, text, page.HasPath())
	r.keepExpansions(nil) // They may name a barred file, and no bar applies to a page.
	if page.KeepsStatus() {
		r.keptStatus = uint16(status)
	}
	x.Attempt.handOn(page.Backend, why)
	return true
}

// restart prepares the exchange for another request in the place of the one that has got status.
// text is that request, on loan. bodiless reports that it is a GET or HEAD without the first's body.
func (r *reroute) restart(status int, text []byte, bodiless bool) {
	x := r.x
	x.rec.backend.Status[min(status/100, 5)].Inc()
	r.fetched = true
	x.Attempt.leaveServer()
	x.filters.cache.bypass()
	x.Body.restart(text, bodiless)
}

// mayFetch says whether the request is in a state to be sent to the backend of page.
func (r *reroute) mayFetch(page *plan.Page, status int) bool {
	x := r.x
	unsent := x.rec.connected == 0
	switch {
	case page.HasPath(): // the rest of a body would follow a GET that announces none
		return x.Body.hasAllData() && !x.relay.upgrade
	case !x.Body.Whole():
		return unsent && !x.Body.wasGathered()
	}
	return unsent || x.Body.isIdempotent() || status < 500 // else the server may have acted on it
}

// pageRequest makes the request for page of the one in text, in a buffer on loan. It returns nil if the page's path or host is not valid for this request.
func (r *reroute) pageRequest(page *plan.Page, text []byte) []byte {
	x := r.x
	g, q := x.g, &x.g.asking
	if q.Parse(text, message.Any(text)) != message.OK || q.N == 0 {
		return nil
	}
	method, body := q.Method, text[q.N:]
	reads := x.head || string(method) == "GET"
	if page.HasPath() {
		if q.Query, body = nil, nil; !reads {
			method = []byte("GET")
		}
	}
	if page.Rewrite != nil {
		var e message.Error
		if g.texts.target, e = page.Rewrite.Apply(q, x.note, &g.verdict.Scratch, g.texts.target); e != message.OK {
			return nil
		}
	}
	out := append(append(append(g.Buffers.Get(q.N+len(body)), method...), ' '), q.Path...)
	if q.Query != nil {
		out = append(append(out, '?'), q.Query...)
	}
	out = append(append(append(out, " HTTP/1.1\r\nHost: "...), q.Authority...), "\r\n"...)
	// A 206 or 304 cannot be sent with the status of an error, nor to a client that has not sent a GET.
	unconditional := reads && page.KeepsStatus() || !reads && page.HasPath()
	_, fields, _ := bytes.Cut(text[:q.N], []byte("\n"))
	for line := range bytes.Lines(fields) {
		switch {
		case begins(line, "host:"):
		case page.HasPath() && begins(line, "content-", "transfer-encoding:", "trailer:", "expect:"):
		case unconditional && begins(line, "if-", "range:"):
		default:
			out = append(out, line...)
		}
	}
	return append(out, body...)
}

// begins says whether a line begins with one of the prefixes, in any case.
func begins(line []byte, prefixes ...string) bool {
	for _, p := range prefixes {
		if len(line) >= len(p) && bytes.EqualFold(line[:len(p)], []byte(p)) {
			return true
		}
	}
	return false
}

// keepStatus gives a fetched page the status of the error, and counts both. A redirect, or an answer that cannot have a body, is no page and stays.
// It returns false if p is no such page.
func (r *reroute) keepStatus(p *message.Response) bool {
	if r.keptStatus == 0 {
		return false
	}
	r.x.rec.server.Status[min(p.Status/100, 5)].Inc()
	if p.Status >= 400 || p.Status/100 == 2 && p.Status != http.StatusNoContent {
		p.Status = int(r.keptStatus)
		p.Reason = []byte(http.StatusText(p.Status))
	}
	r.x.countStatus(p.Status, false)
	return true
}
