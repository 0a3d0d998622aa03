package exchange

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/internal/cache"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// Bounds of waiting for an answer that another client has asked for.
const (
	maxFetchWait = 5 * time.Second // then a request goes to a server itself
	wokenAtOnce  = 64              // clients in one iteration
	maxRenewals  = 64              // answers that a loop fetches for the cache alone
)

// CacheCounts is what the cache was good for on one loop.
type CacheCounts struct {
	Hits   plan.Counter // answered from it
	Stale  plan.Counter // answers from it that were not fresh any more
	Misses plan.Counter // sent to a server
	Valid  plan.Counter // of those, the server said that what is stored is still good
	Stored plan.Counter // answers
	Waited plan.Counter // requests for one that was on its way
}

// cached is what an exchange has to do with the cache. It is lent to those whose route has one, and to requests that make stored answers invalid.
type cached struct {
	x     *Exchange // nil: not in use
	next  *cached
	store *cache.Cache
	rules *plan.Cache // nil: nothing is looked up, nor stored
	key   cache.Key
	url   []byte // of key

	host       int  // the length of its beginning that is scheme and host
	identified bool // The client proves to skein who it is.
	unsafe     bool // the request may change what its address stands for

	text    []byte // the request as its server would see it, without what is added to validate an answer; on loan
	control cache.Control
	moment  cache.Moment  // before the server was asked
	since   int64         // it waits, or has waited
	waits   bool          // for another's answer
	fetch   *cache.Fetch  // others wait for this one
	had     *cache.Object // which is not good as it is; lent
	asks    bool          // the server is asked whether it is
	behind  bool          // nobody waits for the answer
	given   bool          // the answer is a stored one
	cookies [][]byte      // that the server has set when it said that the stored one is still good

	neverIndexed uint64 // The server has marked these names; see NeverIndexer.

	stored   stored
	recorder recorder
}

// lendCached returns what x needs for the cache.
func (g *Group) lendCached(x *Exchange, store *cache.Cache) *cached {
	k := g.spareCached
	if k == nil {
		k = &cached{}
	} else {
		g.spareCached, k.next = k.next, nil
	}
	k.x, k.store, k.recorder.k, k.stored.k = x, store, k, k
	x.filters.cache.k = k
	return k
}

// asked reads a request as its server would see it.
func (k *cached) asked(text []byte) cache.Asked {
	q := &k.x.g.asking
	q.Split(text)
	return cache.Asked{Request: q}
}

// lookUp answers a request from the cache, or has it wait for one who fetches the answer already. It returns true when a server is to be asked, with what that
// one is asked.
func (k *cached) lookUp(text []byte) (question []byte, ok bool) {
	x, g := k.x, k.x.g
	asked := k.asked(text)
	if asked.N == 0 || asked.Header("if-match") != nil || asked.Header("if-unmodified-since") != nil {
		k.rules = nil
		return text, true
	}
	k.control = cache.RequestControl(asked)
	k.key.Scope = k.rules.ScopeOf(x.note, k.identified, x.Access.barred()) // The login has lifted bars by now.
	if e := x.Expansions(); e != nil {
		k.key.Scope = e.Narrow(k.key.Scope)
	}
	now := g.day()
	k.drop()
	if o := k.store.Find(k.key, asked); o != nil && !o.File.Serves(x.File.chosen()) {
		k.store.Release(o)
	} else if o != nil {
		use := o.Life.UseFor(&k.control, now)
		if b := x.Backend(); use == cache.GiveOnce && (b.ProxyProtocol != 0 || b.Otherwise != nil && b.Otherwise.ProxyProtocol != 0) { // whom should the header name?
			use = cache.Validate
		}
		if use != cache.Validate {
			if use == cache.GiveOnce {
				k.renew(o, text, asked)
			}
			k.give(o, k.headOf(o), asked, now, nil)
			return nil, false
		}
		k.had = o
	}
	if k.control.OnlyIfCached {
		x.Page(504, plan.NotCached, message.OK)
		return nil, false
	}
	whole := !x.head && (k.had != nil || fromStart(asked.Header("range")) && asked.Header("if-none-match") == nil && asked.Header("if-modified-since") == nil)
	if whole && !k.control.NoStore && (k.since == 0 || g.Loop.Now()-k.since < int64(maxFetchWait)) {
		serial := x.serial
		lead, waits := k.store.Join(k.key, now, func() {
			g.Loop.Post(func() { g.woken = append(g.woken, turn{k, serial}) }) // else its time runs out
		})
		if waits {
			g.CacheCounts.Waited.Inc()
			k.wait(text)
			return nil, false
		}
		k.fetch = lead
	}
	g.CacheCounts.Misses.Inc()
	if x.head {
		k.rules = nil
		return text, true
	}
	k.text, k.moment = g.Buffers.Save(k.text, text), k.store.Moment()
	if k.had == nil {
		return text, true
	}
	k.asks = true
	g.question = cache.AppendQuestion(g.question[:0], text, asked, k.headOf(k.had))
	x.Body.replace(g.question)
	return x.Body.kept(), true
}

// fromStart reports whether a Range, which may be nil, asks for the whole body. Browsers ask for
// films in that way.
func fromStart(ranges []byte) bool { return ranges == nil || string(ranges) == "bytes=0-" }

// asWhole returns a 206 that has the whole body as the 200 that it equals, and any other p itself.
func asWhole(p *message.Response) *message.Response {
	var room [64]byte
	if p.Status != 206 || p.Length <= 0 || !bytes.Equal(p.Header("content-range"), message.AppendExtent(room[:0], message.Span{End: p.Length}, p.Length)) {
		return p
	}
	whole := *p
	whole.Status, whole.Reason, whole.Fields = 200, []byte("OK"), slices.Clone(p.Fields)
	message.Drop(&whole, "content-range")
	return &whole
}

// headOf reads the head of a stored answer. It is good until the next call, and while o is lent.
func (k *cached) headOf(o *cache.Object) *message.Response {
	p, text := &k.x.g.kept, k.store.Head(o)
	p.Parse(text, false, message.Any(text))
	return p
}

// wait has the request wait for another's answer.
func (k *cached) wait(text []byte) {
	x, g := k.x, k.x.g
	k.drop()
	x.Body.retain(text)
	if k.since == 0 {
		k.since = g.Loop.Now()
	}
	k.waits = true
	x.from.Await(Nothing)
	g.Loop.SetTimer(&x.timer, k.since+int64(maxFetchWait))
}

// Run goes on with a request that has waited. It implements Runner.
func (k *cached) Run(serial uint64) {
	if x := k.x; x != nil && x.serial == serial && k.waits {
		from := x.from
		x.g.Loop.StopTimer(&x.timer)
		x.filters.cache.stopWaiting()
		from.Settle()
	}
}

// renew has a server asked for a new answer in the place of o, while nobody waits.
func (k *cached) renew(o *cache.Object, text []byte, asked cache.Asked) {
	x, g := k.x, k.x.g
	if len(g.absent) >= maxRenewals {
		return
	}
	lead, _ := k.store.Join(k.key, g.day(), nil)
	if lead == nil {
		return
	}
	if x.head { // only the answer to a GET can be stored
		text = append([]byte("GET"), text[len("HEAD"):]...)
	}
	o.Acquire() // it is lent already
	a := &absent{g: g, to: x.destination(), neverIndexed: x.RequestNeverIndexed()}
	g.absent = append(g.absent, a)
	n := g.New(a, x.Front, x.Peer)
	a.x = n
	n.Origin, n.addr, n.action = x.Origin, x.addr, x.action
	n.Keeps = false
	n.Access.inherit(&x.Access)
	n.Attempt.inherit(&x.Attempt)
	n.File.inherit(&x.File)
	n.reroute.inherit(&x.reroute)
	n.filters.renew(&x.filters)
	if x.note != nil {
		n.note = g.Buffers.Save(nil, x.note)
	}
	c := g.lendCached(n, k.store)
	c.rules, c.identified = k.rules, k.identified
	c.url = append(c.url[:0], k.url...)
	c.key = k.key
	c.key.URL = c.url
	c.control, c.fetch, c.had, c.asks, c.behind = cache.NoControl(), lead, o, true, true
	c.text, c.moment = g.Buffers.Save(nil, text), k.store.Moment()
	g.question = cache.AppendQuestion(g.question[:0], text, asked, k.headOf(o))
	n.Body.restart(g.Buffers.Save(nil, g.question), true)
	n.Body.Skipped()
	n.stats().Requests.Inc()
	n.open(g.Loop.Now())
	n.rec.logs = nil // no client has asked
	n.Again()
}

// absent is the client of an answer that is fetched for the cache alone.
type absent struct {
	g     *Group
	x     *Exchange // nil: it is over
	begun bool
	to    netip.Addr

	neverIndexed uint64 // The request that has caused the renewal has marked these names.
}

func (a *absent) Destination() netip.Addr     { return a.to }
func (a *absent) RequestNeverIndexed() uint64 { return a.neverIndexed }
func (a *absent) NeverIndex(uint64)           {}

// Resume begins the request, when its turn comes.
func (a *absent) Resume() {
	if x := a.x; x != nil && !a.begun {
		if a.begun = true; x.Attempt.enter(x.Body.kept()) {
			x.Attempt.dispatch(x.Body.kept(), false)
		}
	}
}

func (a *absent) Start(head []byte) ([]byte, bool, bool)                    { return head, false, true }
func (a *absent) Head(*message.Response, *message.Edits, []byte, bool) bool { return true }
func (a *absent) Await(Awaited)                                             {}
func (a *absent) Room() int                                                 { return ScratchSize }
func (a *absent) Write(Piece) bool                                          { return true }

// End forgets the exchange.
func (a *absent) End(End, plan.Failure) {
	a.x = nil
	i := slices.Index(a.g.absent, a)
	a.g.absent = slices.Delete(a.g.absent, i, i+1)
}

// StopRenewing gives up what is fetched for the cache alone.
func (g *Group) StopRenewing() {
	for len(g.absent) > 0 {
		a := g.absent[0]
		a.x.Abandon(Closed)
		a.End(Closed, plan.Stopped)
	}
}

func (a *absent) Settle() {
	if a.x != nil {
		a.x.Arm()
	}
}

// validated says that the response with the head p is one to the question whether a stored answer is still good, and not for the client. That gets the stored
// one then.
func (k *cached) validated(p *message.Response) bool {
	x, g := k.x, k.x.g
	if !k.asks || p.Status != 304 {
		return false
	}
	g.CacheCounts.Valid.Inc()
	x.rec.server.Status[3].Inc()
	x.rec.answered = g.Loop.Now()
	o, asked, now := k.had, k.asked(k.text), g.day()
	k.had = nil
	g.question = cache.AppendRenewed(g.question[:0], k.headOf(o), p, now)
	g.kept.Parse(g.question, false, message.Any(g.question))
	if l, ok := cache.Stores(asked, &g.kept, k.circumstances(o.Status, now).AgedBy(p)); !ok { // not for others any more
		k.store.Remove(o)
		k.private()
	} else if n := k.store.Renewed(o, k.key, asked, &g.kept, l, g.question); n != nil {
		n.NeverIndexed = o.NeverIndexed | k.neverIndexed
		n.File = x.File.chosen()
		k.store.Add(n, asked, k.moment)
		k.store.Release(o)
		o = n
		if !l.Reusable(now) {
			k.private()
		}
	}
	for i := range p.Fields {
		if f := &p.Fields[i]; string(bytes.ToLower(f.Name)) == "set-cookie" { // for this client
			k.cookies = append(k.cookies, bytes.Clone(f.Value))
		}
	}
	if !k.behind {
		x.Attempt.rememberGiven(p)
	}
	k.endFetch()
	x.detach(Whole)
	if k.behind {
		k.store.Release(o)
		x.finish()
		return true
	}
	k.give(o, &g.kept, asked, now, statusValidated) // The new head holds even if it was not stored.
	return true
}

// settles deals with a response that is not for the client, as it is or at all. It returns true when the client has another one.
func (k *cached) settles(p *message.Response) bool {
	if k.changed(p) {
		k.store.Invalidate(k.url)
	}
	if k.validated(p) {
		return true
	}
	if p.Status < 500 {
		k.x.filters.cache.supersede()
		return false
	}
	return k.had != nil && k.covers(Whole, false)
}

// covers gives the client what is stored in the place of an error. It returns false when there is nothing that may be given: then nobody waits for a better
// answer either. how is the end of the server's part; unreached says that it has said nothing.
func (k *cached) covers(how End, unreached bool) bool {
	if k.had == nil || !k.had.Life.CoversError(&k.control, k.x.g.day(), unreached) {
		k.drop()
		k.private()
		return false
	}
	x, o := k.x, k.had
	k.had = nil
	k.endFetch()
	x.detach(how)
	if k.behind {
		k.store.Release(o)
		x.finish()
		return true
	}
	k.give(o, k.headOf(o), k.asked(k.text), x.g.day(), statusInstead)
	return true
}

func (k *cached) circumstances(status int, now int64) cache.Circumstances {
	x := k.x
	w := cache.Circumstances{Now: now, Valid: k.rules.Valid(status), Identified: k.identified}
	w.OwnFile = x.servesNamedFile()
	if x.rec.connected != 0 {
		w.Delay = x.g.Loop.Now() - x.rec.connected
	}
	return w
}

// records begins to store the response with the unchanged head p, if it may be stored for others.
func (k *cached) records(p *message.Response) {
	g, now := k.x.g, k.x.g.day()
	asked, whole := k.asked(k.text), asWhole(p)
	l, ok := cache.Stores(asked, whole, k.circumstances(whole.Status, now))
	if ok && p.Length <= k.rules.MaxObject && !(k.behind && p.Status >= 500) {
		g.question = cache.AppendHead(g.question[:0], whole, now)
		k.recorder.o = k.store.Begin(k.key, asked, whole, l, g.question)
	}
	if k.recorder.o == nil {
		k.private()
		message.Add(p, statusField, statusMiss)
		return
	}
	if !l.Reusable(now) {
		k.private()
	}
	message.Add(p, statusField, statusStored)
	k.recorder.o.NeverIndexed = k.neverIndexed
	k.recorder.o.File = k.x.File.chosen()
	k.recorder.expected = max(p.Length, 0)
}

// changed reports whether p answers a request that may have changed something (RFC 9111 4.4).
func (k *cached) changed(p *message.Response) bool {
	return k.unsafe && p.Status >= 200 && p.Status < 400
}

// invalidate removes what is stored for a location, if that is on the host of the request.
func (k *cached) invalidate(to []byte) {
	to, _, _ = bytes.Cut(to, []byte{'#'})
	k.url = k.url[:k.host]
	if u, ok := parseLocation(to); ok {
		_, own, _ := bytes.Cut(k.url, []byte("://"))
		_, named, _ := bytes.Cut(to[:len(to)-len(u.rest)], []byte("://"))
		if !bytes.EqualFold(named, own) {
			return
		}
		to = u.rest
	} else if len(to) == 0 || to[0] != '/' || bytes.HasPrefix(to, []byte("//")) {
		return
	}
	path, query, hasQuery := bytes.Cut(to, []byte{'?'})
	if len(path) == 0 {
		k.url = append(k.url, '/')
	}
	end := len(k.url) + len(path)
	k.url = append(k.url, to...)
	k.store.Invalidate(k.url)
	if rules := k.x.action.Cache; hasQuery && rules != nil {
		if k.url = rules.AppendQuery(k.url[:end], query); len(k.url) <= end+len(query) {
			k.store.Invalidate(k.url)
		}
	}
}

// private says that the answer is not for others.
func (k *cached) private() {
	if k.fetch != nil {
		k.store.Private(k.fetch, k.x.g.day())
		k.endFetch()
	}
}

func (k *cached) endFetch() {
	if f := k.fetch; f != nil {
		k.fetch = nil
		k.store.End(f)
	}
}

// drop gives back the answer that was not good.
func (k *cached) drop() {
	if k.had != nil {
		k.store.Release(k.had)
		k.had = nil
	}
}

// free gives back all that k holds, and k itself. The recorder's client stays: who has handled its last event settles it.
func (k *cached) free() {
	g := k.x.g
	k.drop()
	k.endFetch()
	k.recorder.stop()
	k.stored.stop()
	if k.text != nil {
		g.Buffers.Put(k.text)
	}
	*k = cached{url: k.url[:0], next: g.spareCached, recorder: recorder{Client: k.recorder.Client}}
	g.spareCached = k
}

// day is the time since 1970, in nanoseconds.
func (g *Group) day() int64 {
	if g.Day != nil {
		return g.Day()
	}
	return time.Now().UnixNano()
}

// wake goes on with those whose answer has come. It says whether there are more.
func (g *Group) wake() bool {
	n := min(len(g.woken), wokenAtOnce)
	for i := range n {
		g.woken[i].of.Run(g.woken[i].serial)
	}
	rest := copy(g.woken, g.woken[n:])
	clear(g.woken[rest:])
	g.woken = g.woken[:rest]
	return rest > 0
}
