package exchange

import (
	"time"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// tooMuch says which limit a request (nil: a TCP session) is beyond, and why; nil: none. It leaves in g when to try again.
func (x *Exchange) tooMuch(q *message.Request) (*plan.Limit, plan.Failure) {
	if x.Surplus != nil {
		x.g.retryAfter = 1
		return x.Surplus, plan.ConnectionLimit
	}
	for _, l := range x.Front.Limits {
		if !x.allows(l, q) {
			return l, plan.RateLimit
		}
	}
	if q == nil {
		return nil, plan.None
	}
	for _, limits := range [...][]*plan.Limit{x.action.Limits, x.g.route.Guards.Limits} {
		for _, l := range limits {
			if !x.allows(l, q) {
				return l, plan.RateLimit
			}
		}
	}
	return nil, plan.None
}

// allows counts a request, or a session if q is nil, against each of its keys in l.
func (x *Exchange) allows(l *plan.Limit, q *message.Request) bool {
	if q == nil {
		return x.allowsKey(l, nil)
	}
	others, ok := l.OtherKeys(q, &x.g.route)
	for _, other := range others {
		ok = ok && x.allowsKey(l, other)
	}
	return ok && x.allowsKey(l, q)
}

func (x *Exchange) allowsKey(l *plan.Limit, q *message.Request) bool {
	if l.CountsErrors() {
		w, wait := l.Watch(q, x.addr, x.g.now())
		if x.watched = append(x.watched, w); wait > 0 {
			x.g.retryAfter = int64((wait + time.Second - 1) / time.Second)
		}
		return wait <= 0
	}
	wait, ok := l.Allow(q, x.addr, x.g.now())
	if !ok {
		x.g.retryAfter = int64((wait + time.Second - 1) / time.Second)
	}
	return ok
}

// bodyTooLarge refuses the request. A server that has seen the beginning of it sees it cut off.
func (x *Exchange) bodyTooLarge() { x.Page(413, plan.BodyTooLarge, message.OK) }

// noteError has limits on errors hear of an answer that is one. What a limit has refused is none.
func (x *Exchange) noteError() {
	if r := &x.rec; r.status/100 != 4 || r.cause == plan.RateLimit || r.cause == plan.ConnectionLimit {
		return
	}
	for _, w := range x.watched {
		w.Failed(x.g.now())
	}
}
