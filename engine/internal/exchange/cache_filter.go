package exchange

import (
	"github.com/skeinlb/skein/engine/internal/cache"
	"github.com/skeinlb/skein/engine/internal/message"
)

// cacheFilter is the filter that stores responses. It also answers in the place of a server, so the
// exchange asks it before it looks for one, and when one has failed.
type cacheFilter struct {
	x *Exchange
	k *cached // nil: The cache has nothing to do with this request.
}

// request notes the URL under which responses to q are stored. It is the one that the client has
// asked for, whatever a server is asked for.
func (f *cacheFilter) request(q *message.Request) {
	x := f.x
	g, rules := x.g, x.action.Cache
	store := g.Cache.Load()
	reads := string(q.Method) == "GET" || x.head
	switch {
	case store == nil, x.reroute.happened(), !reads && message.Safe(q.Method):
		return
	// A client that has logged in with its connection sends its credentials only once.
	case reads && (rules == nil || !x.Body.Whole() || x.Keeps || q.Bound || q.Upgrade != nil):
		return
	}
	k := g.lendCached(x, store)
	url := append(append(k.url[:0], g.verdict.Scheme...), "://"...)
	at := len(url)
	url = append(url, q.Authority...)
	for i := at; i < len(url); i++ {
		if c := url[i]; 'A' <= c && c <= 'Z' {
			url[i] = c | 0x20
		}
	}
	k.host = len(url)
	url = append(url, q.Path...)
	switch {
	case q.Query == nil:
	case rules != nil:
		url = rules.AppendQuery(url, q.Query)
	default:
		url = append(append(url, '?'), q.Query...)
	}
	k.url = url
	if k.unsafe = !reads; reads {
		k.rules = rules
		k.key = cache.Key{Hash: store.Hash(url), URL: url, From: x.Backend().Name}
		k.identified = x.Access.identifies()
	}
}

// looksUp reports whether the cache is asked before a server.
func (f *cacheFilter) looksUp() bool { return f.k != nil && f.k.rules != nil }

// lookUp answers from the cache, or returns the request that a server is to get, and true.
func (f *cacheFilter) lookUp(text []byte) ([]byte, bool) { return f.k.lookUp(text) }

// waits reports whether the request waits for a response that another request fetches.
func (f *cacheFilter) waits() bool { return f.k != nil && f.k.waits }

// stopWaiting looks the request up again.
func (f *cacheFilter) stopWaiting() {
	f.k.waits = false
	f.x.proceed(f.x.Body.kept(), false)
}

// renews reports whether the response is fetched only for the cache, without a client.
func (f *cacheFilter) renews() bool { return f.k != nil && f.k.behind }

// answers reports whether the cache is the side that answers.
func (f *cacheFilter) answers() bool { return f.k != nil && f.x.to == Server(&f.k.stored) }

// hasAnswered reports whether the client has got a stored response.
func (f *cacheFilter) hasAnswered() bool { return f.k != nil && f.k.given }

// intercepts reports whether the client gets a stored response in the place of the server's p.
func (f *cacheFilter) intercepts(p *message.Response) bool { return f.k != nil && f.k.settles(p) }

// coversFailure reports whether the client gets a stored response because no server has answered.
func (f *cacheFilter) coversFailure() bool { return f.k != nil && f.k.covers(Closed, true) }

// canCoverFailure reports whether coversFailure would succeed. Unlike that, it gives up nothing.
func (f *cacheFilter) canCoverFailure() bool {
	k := f.k
	return k != nil && k.had != nil && k.had.Life.CoversError(&k.control, f.x.g.day(), true)
}

// supersede removes the stale response, because its URL has another one now.
func (f *cacheFilter) supersede() {
	if k := f.k; f.looksUp() && k.had != nil {
		k.store.Remove(k.had)
		k.drop()
	}
}

// withoutValidators returns the request in text as it was before the cache added its conditions.
func (f *cacheFilter) withoutValidators(text []byte) []byte {
	if f.k != nil && f.k.asks {
		return f.k.text
	}
	return text
}

// bypass keeps the response from being stored, because it is not that of the request's URL.
func (f *cacheFilter) bypass() {
	if k := f.k; k != nil {
		k.drop()
		k.private()
		k.rules, k.asks = nil, false
	}
}

// neverIndex notes names that have to keep their mark in the stored response.
func (f *cacheFilter) neverIndex(names uint64) {
	if f.k != nil {
		f.k.neverIndexed |= names
	}
}

// record begins to store a server's response if it may be stored. It sees p before the route's
// changes.
func (f *cacheFilter) record(p *message.Response) {
	if f.looksUp() {
		f.k.records(p)
	}
}

// head purges the locations of p, which by now are those that clients ask for.
func (f *cacheFilter) head(p *message.Response) {
	if k := f.k; k != nil && k.changed(p) {
		k.invalidate(p.Header("location"))
		k.invalidate(p.Header("content-location"))
	}
}

func (f *cacheFilter) begin(hasBody, more bool) bool {
	switch k := f.k; {
	case !f.looksUp() || k.given:
	case k.recorder.o != nil && hasBody:
		k.recorder.begin(more)
	case k.recorder.o != nil:
		k.keep()
	case k.behind && hasBody: // Neither a client nor the cache needs it.
		f.x.cut(Reset)
		return false
	}
	return true
}

func (f *cacheFilter) resume(ready bool) bool {
	return ready && (f.k == nil || !f.k.recorder.active() || f.k.recorder.goOn())
}

func (f *cacheFilter) lags() bool { return f.k != nil && f.k.recorder.lags() }

func (f *cacheFilter) release() {
	if f.k != nil {
		f.k.free()
		f.k = nil
	}
}
