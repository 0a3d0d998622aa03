package outcome

import (
	"cmp"
	"hash/maphash"
	"time"
)

const (
	// A success is remembered for one to two generations, unless more than maxRemembered come.
	generation    = 30 * time.Minute
	maxRemembered = 16384

	minUsual = 5 // So many successes show what is usual for a path.
	// lostAfter is how many seconds with refusals, without a success, make a path lost.
	lostAfter = 4
	// longestFor is how long the time of a slow success, such as a long poll, counts as normal.
	longestFor = 2 * time.Minute
)

// recent is a bounded map that forgets what has not been used for a while.
type recent[V any] struct {
	young, old map[uint64]V
	since      time.Time
}

func (r *recent[V]) get(key uint64) (V, bool) {
	if v, ok := r.young[key]; ok {
		return v, true
	}
	v, ok := r.old[key]
	return v, ok
}

func (r *recent[V]) put(now time.Time, key uint64, v V) {
	if r.young == nil || len(r.young) >= maxRemembered || now.Sub(r.since) > generation {
		r.young, r.old, r.since = map[uint64]V{}, r.young, now
	}
	r.young[key] = v
}

// keep renews an entry, if there is one.
func (r *recent[V]) keep(now time.Time, key uint64) {
	if v, ok := r.get(key); ok {
		r.put(now, key, v)
	}
}

// pathHabit is what is usual for one path of a site.
type pathHabit struct {
	served, refused uint32 // Samples; refused are those before the last success.
	inRow           uint32 // Refusals since the last success.
	lostFor         uint32 // The seconds that have had these.
	took, longest   time.Duration

	// These are the seconds of the last success, of the longest one, and of the last refusal.
	last, lastLongest, lastRefused int64
}

func (h pathHabit) withSuccess(now time.Time) pathHabit {
	if h.served > 1<<16 {
		h.served, h.refused = h.served/2, h.refused/2
	}
	h.served++
	h.refused += min(h.inRow, lostAfter) // An outage must not make refusals usual.
	h.inRow, h.lostFor, h.last = 0, 0, now.Unix()
	return h
}

// withRefusal counts seconds, because a step has all its successes before its refusals.
func (h pathHabit) withRefusal(now time.Time) pathHabit {
	if now.Unix() > max(h.last, h.lastRefused) {
		h.lostFor++
	}
	h.inRow++
	h.lastRefused = now.Unix()
	return h
}

func (h pathHabit) usuallyServed() bool { return h.served >= minUsual+2*h.refused }

// longestAt returns the longest time that a success has lately taken, or else the usual one.
func (h pathHabit) longestAt(now time.Time) time.Duration {
	if now.Sub(time.Unix(h.lastLongest, 0)) > longestFor {
		return h.took
	}
	return h.longest
}

// population estimates the clients that were served within the last one or two generations.
type population struct {
	clients [2]Distinct // Those since turned, and those of the generation before.
	turned  time.Time
}

func (p *population) add(now time.Time, clients *Distinct) {
	if now.Sub(p.turned) > generation {
		p.clients, p.turned = [2]Distinct{1: p.clients[0]}, now
	}
	p.clients[0].Merge(clients)
}

func (p *population) count() int {
	all := p.clients[0]
	all.Merge(&p.clients[1])
	return all.Count()
}

// siteHabit is what is usual for one site, or for a whole frontend.
type siteHabit struct {
	regulars population
	last     time.Time // Of the successes.

	// A site has been asked for this path after its last success, and perhaps for others.
	asked           string
	askedForSeveral bool
}

func (h *siteHabit) add(now time.Time, c *Cell) {
	h.regulars.add(now, &c.Clients)
	h.last, h.asked, h.askedForSeveral = now, "", false
}

// memory has the successes of the recent past.
type memory struct {
	seed    maphash.Seed
	clients recent[struct{}]
	visits  recent[struct{}] // By path and client.
	misses  recent[struct{}] // The same for failures.
	paths   recent[pathHabit]
	// refusals has the habit of a path at each server that has refused it. They stand apart from
	// paths, so that they do not keep the successes of a deleted page from being forgotten.
	refusals recent[pathHabit]
	sites    map[scope]*siteHabit
}

// noteAsked follows the paths that a site without successes is asked for, with any outcome.
func (m *memory) noteAsked(now time.Time, c *Cell) {
	h := cmp.Or(m.sites[scope{frontend: c.Frontend, site: c.Site}], m.sites[scope{frontend: c.Frontend}])
	if h == nil || !now.After(h.last) {
		return
	}
	for i := range c.Samples {
		if path := c.Samples[i].Path; path != "" {
			h.asked = cmp.Or(h.asked, path)
			h.askedForSeveral = h.askedForSeveral || path != h.asked
		}
	}
}

func (m *memory) clientKey(c *Cell, a *Attempt) uint64 {
	return maphash.String(m.seed, c.Frontend) + HashClient(a.Client)
}

// pathKey includes the method. A form can break while its page works, and 404 can be the usual
// response to HEAD where it is none to GET.
func (m *memory) pathKey(c *Cell, a *Attempt) uint64 {
	key := mix(maphash.String(m.seed, c.Site)) + maphash.String(m.seed, c.Method)
	return mix(key) + maphash.String(m.seed, a.Path)
}

// anyPath stands for all paths and sites in a serverKey.
const anyPath = 0

// serverKey is the key of a path at one server.
func (m *memory) serverKey(c *Cell, path uint64) uint64 {
	return mix(path) + maphash.String(m.seed, c.Server)
}

func (m *memory) knows(c *Cell, a *Attempt) bool {
	_, known := m.clients.get(m.clientKey(c, a))
	return known
}

// repeats reports whether the client asks for what it has got before.
func (m *memory) repeats(c *Cell, a *Attempt) bool {
	_, known := m.visits.get(m.pathKey(c, a) + HashClient(a.Client))
	return known
}

// persists counts a failure of a client that has never got its path. It reports whether the same has
// happened before, while others get that path. Such failures take the place of no success.
func (m *memory) persists(now time.Time, c *Cell, a *Attempt) bool {
	key := m.pathKey(c, a)
	if h, _ := m.paths.get(key); now.Unix()-h.last > 1 {
		return false
	}
	_, again := m.misses.get(key + HashClient(a.Client))
	m.misses.put(now, key+HashClient(a.Client), struct{}{})
	return again
}

// habitAt returns nil if the site, or for a place without one the frontend, has never served.
func (m *memory) habitAt(p *Place) *siteHabit {
	if p.Site == p.Frontend {
		return m.sites[scope{frontend: p.Frontend}]
	}
	return m.sites[scope{frontend: p.Frontend, site: p.Site}]
}

// learn notes a cell of successes, and calls slow for those that took unusually long. While the
// site is troubled, such times do not become the usual ones.
func (m *memory) learn(now time.Time, c *Cell, troubled bool, slow func(*Attempt)) {
	for _, s := range [...]scope{{frontend: c.Frontend}, {frontend: c.Frontend, site: c.Site}} {
		if m.sites[s] == nil {
			m.sites[s] = &siteHabit{}
		}
		m.sites[s].add(now, c)
	}
	m.endRefusals(now, m.serverKey(c, anyPath))
	for i := range c.Samples {
		a := &c.Samples[i]
		m.clients.put(now, m.clientKey(c, a), struct{}{})
		key := m.pathKey(c, a)
		m.visits.put(now, key+HashClient(a.Client), struct{}{})
		h, _ := m.paths.get(key)
		over := time.Duration(min(h.served+1, 256))
		isSlow := h.served >= minUsual && a.Took > max(slowFrom, slowFactor*h.took)
		if isSlow {
			slow(a)
			over = 1024 // The average must not catch up before the Judge has seen enough.
		}
		if !isSlow || !troubled {
			h.took += (a.Took - h.took) / over
		}
		if a.Took >= h.longestAt(now) {
			h.longest, h.lastLongest = a.Took, now.Unix()
		}
		m.endRefusals(now, m.serverKey(c, key))
		m.paths.put(now, key, h.withSuccess(now))
	}
}

func (m *memory) endRefusals(now time.Time, key uint64) {
	if own, ok := m.refusals.get(key); ok {
		m.refusals.put(now, key, own.withSuccess(now))
	}
}

// retain renews the successes whose place a failure of an incident has taken. No new ones come
// during an outage, so it would otherwise seem over as soon as the former ones are forgotten.
func (m *memory) retain(now time.Time, c *Cell, a *Attempt) {
	path := m.pathKey(c, a)
	m.clients.keep(now, m.clientKey(c, a))
	m.visits.keep(now, path+HashClient(a.Client))
	m.paths.keep(now, path)
}

// familiar reports whether an attempt without success has the precedent p. plausible is false for
// the request of a path that has never been served, which is what scanners send.
func (m *memory) familiar(now time.Time, p precedent, c *Cell, a *Attempt) (familiar, plausible bool) {
	if p == noPrecedent || p == displacing {
		return p == noPrecedent, true
	}
	if a.Path == "" {
		return p == samePath && m.knows(c, a), true
	}
	key := m.pathKey(c, a)
	h, known := m.paths.get(key)
	if !known || p == samePath {
		return known, known
	}
	// Strangers who guess passwords or identifiers say nothing about the path. Nor does a client
	// that has waited no longer than others have for their success.
	telling := m.knows(c, a)
	if c.Cause == Waiting || c.Cause == GaveUp {
		telling = a.Took > h.longestAt(now)
	}
	if !telling {
		return false, true
	}
	key = m.serverKey(c, key)
	if own, ok := m.refusals.get(key); ok {
		h = own
	}
	if c.Cause == Waiting { // It may still succeed.
		return h.usuallyServed(), true
	}
	h = h.withRefusal(now)
	m.refusals.put(now, key, h)
	lostFor := h.lostFor
	if c.Cause == GaveUp && c.Server != "" { // A server that hangs may get each path only once.
		whole, _ := m.refusals.get(m.serverKey(c, anyPath))
		whole = whole.withRefusal(now)
		m.refusals.put(now, m.serverKey(c, anyPath), whole)
		lostFor = max(lostFor, whole.lostFor)
	}
	return h.usuallyServed() && lostFor >= lostAfter, true
}
