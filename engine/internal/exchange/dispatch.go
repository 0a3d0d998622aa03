package exchange

import (
	"bytes"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// dispatch sends the request to a server: over an unused connection, or by connecting. text is the request as far as it is there; more says that the
// rest comes at once.
func (x *Exchange) dispatch(text []byte, more bool) {
	g := x.g
	if x.backend.ProxyProtocol != 0 && x.cached != nil && x.cached.behind { // a renewal has no client that the header could name
		x.nobody(text)
		return
	}
	if x.gathers() {
		if x.stuck == nil && !x.backend.Takes() { // there is nobody to gather it for
			x.nobody(text)
			return
		}
		if text, more = x.gather(text), false; text == nil {
			return
		}
	}
	x.noteServerName(text)
	if to, s := x.kept(); to != nil {
		if x.sendOver(to, s, text, more) {
			return
		}
		text = x.rest(text)
	}
	var only *plan.Server // see tryElsewhere
	for {
		s := only
		if only = nil; s == nil {
			s = x.pick()
		}
		if s == nil && x.tried != 0 && x.retries == 0 {
			// Those tried were merely full, and the one that had a place has gone meanwhile.
			x.tried = 0
			if s = x.pick(); s != nil {
				x.retain(text)
				x.enqueue(s)
				return
			}
		}
		if s == nil {
			x.nobody(text)
			return
		}
		if x.failed {
			x.failed = false
			x.rec.backend.Retries.Inc()
			x.rec.retries++
			x.rec.moved = true
		}
		if !x.fresh {
			if to := g.Host.Reuse(x, s, x.backend, x.idempotent); to != nil {
				if x.sendOver(to, s, text, more) {
					return
				}
				text = x.rest(text)
				continue
			}
		}
		if !s.Acquire() && !((x.fresh || !x.idempotent || x.backend.ProxyProtocol != 0 || len(x.serverName) > 0) && g.Host.CloseUnused(s) && s.Acquire()) {
			var found bool
			if only, found = x.tryElsewhere(s); found {
				continue
			}
			x.retain(text)
			x.enqueue(s)
			return
		}
		x.join(s)
		x.retain(text)
		text = x.req
		if x.connect(s) {
			return
		}
		if !x.retryElsewhere(s) {
			x.unreachable()
			return
		}
	}
}

// noteServerName notes the name for TLS to the server, if that follows the request in text.
func (x *Exchange) noteServerName(text []byte) {
	x.serverName = x.serverName[:0]
	switch t := x.backend.TLS; {
	case t == nil || !t.ByHost:
	case x.session:
		x.serverName = append(x.serverName, x.SNI...)
	default:
		q := &x.g.asking
		q.Parse(text, message.Any(text))
		x.serverName = append(x.serverName, bytes.Trim(q.Host, "[].")...)
	}
}

// ServerName returns the name that TLS to the server asks for. It is empty if that is the backend's.
func (x *Exchange) ServerName() []byte { return x.serverName }

// kept returns the side that the client has for itself, if it leads to where the request may go.
func (x *Exchange) kept() (Server, *plan.Server) {
	if x.fresh || !x.Keeps {
		return nil, nil
	}
	to, s := x.from.(Keeper).Kept()
	if to == nil || x.tried&s.Bit() != 0 || s.Backend != x.backend.Name || !s.TakesStuck() {
		return nil, nil
	}
	return to, s
}

// sendOver sends the request over a connection to s that was unused. It returns false when that one turns out to be dead: then nothing has arrived,
// and a new one is wanted.
func (x *Exchange) sendOver(to Server, s *plan.Server, text []byte, more bool) bool {
	x.join(s)
	x.attempt(s, text)
	x.to, x.stage = to, asked
	x.rec.server.Reused.Inc()
	x.reached(0)
	if !more { // else nothing is kept of the body, and nothing of its beginning
		x.retain(text)
	}
	if !to.Begin(x, x.opening(text), more) {
		x.to, x.stage, x.fresh = nil, noServer, true
		x.unmade()
		return false
	}
	x.ResumeRequest() // what has arrived of it is told of no more
	return true
}

// rest is the request after an attempt: what was kept of it, if anything was.
func (x *Exchange) rest(text []byte) []byte {
	if x.req != nil {
		return x.req
	}
	return text
}

// retain keeps the request as far as it is there; text may be what is kept already.
func (x *Exchange) retain(text []byte) {
	if len(text) > 0 && (x.req == nil || len(x.req) != len(text)) {
		x.req = x.g.Buffers.Save(x.req, text)
	}
}

// ForgetRequest gives back the copy of the request: it can not be sent again.
func (x *Exchange) ForgetRequest() {
	if x.req != nil {
		x.g.Buffers.Put(x.req)
		x.req = nil
		x.count(-x.counted)
	}
}

// join makes x count as active on s.
func (x *Exchange) join(s *plan.Server) {
	if x.target == s {
		return
	}
	x.leave()
	x.target = s
	s.Begin()
	x.rec.server = s.Stats.Loop(x.g.ID)
	x.rec.server.Requests.Inc()
}

// leave makes x no longer count as active on its server.
func (x *Exchange) leave() {
	if x.target != nil {
		x.target.End()
		x.target = nil
	}
}
