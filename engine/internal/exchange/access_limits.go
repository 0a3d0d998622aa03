package exchange

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
)

// admitsSession counts a TCP session against its limits. It returns false if that was refused.
func (a *access) admitsSession() bool { return a.within(nil, a.x.Front.Limits) }

// within counts a request, or a session if q is nil, against the limits. It returns false if one
// of them has refused it. A limit counts once, however often it is named.
func (a *access) within(q *message.Request, all ...[]*plan.Limit) bool {
	if l := a.x.Surplus; l != nil && a.enforces(l) {
		a.refuse(l, plan.ConnectionLimit, time.Second)
		return false
	}
	for i, limits := range all {
		for k, l := range limits {
			has := func(earlier []*plan.Limit) bool { return slices.Contains(earlier, l) }
			if !has(limits[:k]) && !slices.ContainsFunc(all[:i], has) && !a.count(l, q) {
				return false
			}
		}
	}
	return true
}

// count counts a request or session against each of its keys in l. It returns false if it has been
// refused.
func (a *access) count(l *plan.Limit, q *message.Request) bool {
	results := a.testRequest(l, q)
	counts := !l.CountsErrors() && l.Counts(results, nil)
	if !counts && !l.HasBan() {
		return true
	}
	if q != nil {
		others, ok := l.OtherKeys(q, a.x.addr, &a.x.g.verdict.Scratch)
		if !ok && a.enforces(l) {
			text := "the request has too many values for the key of limit " + strconv.Quote(l.Name) + "; send fewer, or give the limit another key"
			a.x.errorPage(errorPage{status: http.StatusBadRequest, kind: plan.RateLimit, text: text})
			return false
		}
		for _, other := range others {
			if !a.countKey(l, other, counts, results) {
				return false
			}
		}
	}
	return a.countKey(l, q, counts, results)
}

// testRequest returns the results of the parts of l's condition that read the request.
func (a *access) testRequest(l *plan.Limit, q *message.Request) []byte {
	x, r := a.x, &a.x.g.limited
	r.Front, r.Action, r.Request, r.Client, r.Scratch = x.Front, x.action, q, x.addr, &x.g.verdict.Scratch
	if q == nil {
		r.Request, r.Scratch = &x.g.values.noRequest, x.describeConnection()
	}
	start := len(a.results)
	a.results = l.AppendResults(a.results, r)
	return a.results[start:]
}

// enforces reports whether l refuses what exceeds it. Otherwise the request is only marked.
func (a *access) enforces(l *plan.Limit) bool {
	if l.DryRun {
		a.x.rec.dryRun = l
	}
	return !l.DryRun
}

// countKey is count for one key. counts reports that the condition of l is known to hold.
func (a *access) countKey(l *plan.Limit, q *message.Request, counts bool, results []byte) bool {
	wait, ok := a.allows(l, q, counts, results)
	why := plan.RateLimit
	if ok {
		if q == nil || !counts || a.opens(l, q) {
			return true
		}
		why, wait = plan.ConnectionLimit, time.Second
	}
	if !a.enforces(l) {
		return true
	}
	if g := &a.x.g.verdict.Guards; q != nil && slices.Contains(g.Limits, l) {
		a.explain(g, func(rule *plan.Action) bool { return slices.Contains(rule.Limits, l) })
	}
	a.refuse(l, why, wait)
	return false
}

// openRequest is a place in a limit with max_requests.
type openRequest struct {
	limit   *plan.Limit
	account uint64
}

// opens takes a place in l until the exchange ends, and reports whether there was one. A request
// takes one place in an account, even if both its frontend and its route name the limit.
func (a *access) opens(l *plan.Limit, q *message.Request) bool {
	account, ok := l.OpenRequest(q, a.x.addr, a.x.g.now(), func(account uint64) bool {
		return slices.Contains(a.open, openRequest{l, account})
	})
	if account != 0 {
		a.open = append(a.open, openRequest{l, account})
	}
	return ok
}

// closeRequests gives the places back.
func (a *access) closeRequests() {
	for _, o := range a.open {
		o.limit.Close(o.account)
	}
	clear(a.open)
	a.open = a.open[:0]
}

// watched is an account in which the request may count at its end.
type watched struct {
	plan.Watch
	limit   *plan.Limit
	results []byte
}

// allows applies the rate of l. A ban holds for all requests of its client, whether or not they count.
func (a *access) allows(l *plan.Limit, q *message.Request, counts bool, results []byte) (wait time.Duration, ok bool) {
	x, now := a.x, a.x.g.now()
	if !l.HasBan() {
		return l.Allow(q, x.addr, now)
	}
	w, wait := l.Watch(q, x.addr, now)
	switch {
	case wait > 0:
	case counts:
		w.Failed(now)
		_, wait = l.Watch(q, x.addr, now)
	case l.CountsErrors():
		a.watched = append(a.watched, watched{w, l, results})
		x.rec.keepsHeaders = x.rec.keepsHeaders || l.ReadsHeaders
	}
	return wait, wait <= 0
}

// refuse treats a client that is beyond l as l says. It may come again after wait.
func (a *access) refuse(l *plan.Limit, why plan.Failure, wait time.Duration) {
	x := a.x
	if l.Drop != config.Answered || x.session {
		x.drop(l.Drop, why)
		return
	}
	a.limit, a.retryAt = l, x.g.Loop.Now()+int64(wait)
	if l.Delay > 0 {
		if _, _, ok := x.from.Start(x.g.Out[:0]); !ok { // What follows the request is kept.
			return
		}
		if x.own.delays(l.Delay) {
			x.Fail(why)
			return
		}
	}
	a.sendRefusal(why)
}

// limited reports whether a limit has refused the request.
func (a *access) limited() bool { return a.limit != nil }

// sendRefusal sends the page of the limit that has refused the request.
func (a *access) sendRefusal(why plan.Failure) {
	wait := time.Duration(a.retryAt - a.x.g.Loop.Now())
	a.digits = strconv.AppendInt(a.digits[:0], max(1, int64((wait+time.Second-1)/time.Second)), 10)
	a.x.errorPage(errorPage{status: a.limit.Status, kind: why, name: retryAfter, value: a.digits})
}

// countAtEnd counts the request in the limits that look at its response. The refusal of a limit
// never counts.
func (a *access) countAtEnd() {
	for _, w := range a.watched {
		if !a.limited() && w.limit.Counts(w.results, a.x.source()) {
			w.Failed(a.x.g.now())
		}
	}
}
