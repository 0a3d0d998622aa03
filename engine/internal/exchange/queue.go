package exchange

import (
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// tryElsewhere says whether another server has a place, and marks s as tried if so. An exchange that is stuck to s waits for s; and that
// primaries are busy does not bring backups into play. only is the one that is to be asked: it shares its bit with one that was tried, so
// that picking would pass it over; nil: whoever is picked.
func (x *Exchange) tryElsewhere(s *plan.Server) (only *plan.Server, found bool) {
	if s == x.stuck {
		return nil, false
	}
	failed := x.tried
	if x.retries == 0 { // then those tried were merely full
		failed = 0
	}
	tried := x.tried | s.Bit()
	x.backend.Takers(func(o *plan.Server) bool {
		if o == s || failed&o.Bit() != 0 || !hasPlace(o) {
			return true
		}
		found = true
		if tried&o.Bit() == 0 {
			only = nil
			return false
		}
		only = o
		return true
	})
	if found {
		x.tried = tried
	}
	return only, found
}

// enqueue has x wait for a place on s, or on any other server of its backend if nothing binds it to s.
func (x *Exchange) enqueue(s *plan.Server) {
	g, b := x.g, x.backend
	if b.Room.Waiting.Add(1) > int64(b.Queue.Length) && !x.called && !x.outranks() {
		b.Room.Waiting.Add(-1)
		if !x.redispatch() {
			x.Page(503, plan.QueueFull, message.OK)
		}
		return
	}
	b.Room.Stats.Queued.Add(1)
	q := g.queues[b.Name]
	if q == nil {
		q = &queue{}
		g.queues[b.Name] = q
	}
	x.leave()
	x.stage, x.waiting = noServer, true
	x.from.Await(Nothing)
	ahead := q.insert(x, nil)
	g.tellForemost(q, b.Room)
	g.waiting.Add(1)
	x.enterQueue(ahead)
	g.Loop.SetTimer(&x.timer, g.Loop.Now()+int64(b.Queue.Timeout)-x.rec.queued) // who lost a place to another loop has waited already
	// Ask the others for a connection that they do not need. From here on whoever frees one sees that somebody waits; a place
	// that was freed just before is looked for at the end of this iteration.
	g.ask(s)
	q.due = true
	g.due = true
}

// outranks has the last one that waits on this loop give way to x, which goes before it, where the queue is full.
func (x *Exchange) outranks() bool {
	q := x.g.queues[x.backend.Name]
	if q == nil || q.last == nil || q.last.priority <= x.priority {
		return false
	}
	last := q.last
	last.unqueue()
	x.g.Again((*outranked)(last), last.serial)
	return true
}

// outranked is an exchange that has given way. Its client is told at the end of the iteration, when no handler is in the middle of something.
type outranked Exchange

// Run implements Runner.
func (o *outranked) Run(serial uint64) {
	x := (*Exchange)(o)
	if x.serial != serial {
		return
	}
	from := x.from
	if !x.redispatch() {
		x.Page(503, plan.QueueFull, message.OK)
	}
	from.Settle()
}

// unqueue takes x out of its queue.
func (x *Exchange) unqueue() {
	g := x.g
	q := g.queues[x.backend.Name]
	q.remove(x)
	g.tellForemost(q, x.backend.Room)
	x.waiting = false
	g.waiting.Add(-1)
	x.backend.Room.Waiting.Add(-1)
	x.leaveQueue()
	g.Loop.StopTimer(&x.timer)
}

// serveQueues gives free places to those who wait for them. It runs at the end of an iteration, when no handler is in the
// middle of something.
func (g *Group) serveQueues() {
	for _, q := range g.queues {
		if !q.due {
			continue
		}
		q.due = false
		n := q.n // who joins while we look has its turn next time
		for x := q.first; x != nil && n > 0; n-- {
			next := x.nextW
			if x.placeFor() {
				x.call(q, next)
				if next != nil && !next.waiting { // the last one has given way to a client that has come meanwhile
					break
				}
			}
			x = next
		}
	}
}

// call sends x, whose turn it is, to a server that has a place. If an exchange of another loop was quicker, x stands where it stood, before
// next: neither behind all who came later, nor turned away because the queue has become full meanwhile.
func (x *Exchange) call(q *queue, next *Exchange) {
	from, serial, room := x.from, x.serial, x.backend.Room
	room.Waiting.Add(1) // nobody else gets its place in the queue until it is known whether x needs it
	x.unqueue()
	x.tried, x.called = 0, true
	x.dispatch(x.req, false)
	room.Waiting.Add(-1)
	if x.serial == serial {
		x.called = false
		if x.waiting && x.backend.Room == room { // else it waits for the backend of a page
			q.remove(x)
			q.insert(x, next)
		}
	}
	from.Settle()
}

// placeFor says whether a server that x may use has a place or an idle connection on this loop.
func (x *Exchange) placeFor() bool {
	if s := x.stuck; s != nil && s.TakesStuck() {
		return x.canUse(s)
	}
	usable, found := false, false
	x.backend.Takers(func(s *plan.Server) bool {
		usable = true
		found = x.canUse(s)
		return !found
	})
	return found || !usable // nobody is left to wait for: dispatch will say so
}

// redispatch sends an exchange to another server that has a place, when the one to which it belongs has had none for too long. From then
// on it belongs there: what it did is where it went.
func (x *Exchange) redispatch() bool {
	s := x.stuck
	if s == nil {
		return false
	}
	found := false
	x.backend.Takers(func(o *plan.Server) bool {
		found = o != s && x.canUse(o)
		return !found
	})
	if !found {
		return false
	}
	x.backend.Room.Stats.Redispatched.Add(1)
	x.stuck, x.tried = nil, s.Bit()
	x.dispatch(x.req, false)
	return true
}

// canUse says whether s has a place, or an unused connection on this loop.
func (x *Exchange) canUse(s *plan.Server) bool {
	return hasPlace(s) || x.g.Host.Unused(s, x.backend)
}

// hasPlace says whether s would take another connection now.
func hasPlace(s *plan.Server) bool {
	limit, bounded := s.Places()
	return !bounded || s.Open.Load() < limit
}

// Repin gives the exchanges that wait the backends of the new plan: the old one's servers are not looked after any more.
func (g *Group) Repin(p *plan.Plan) {
	for name, q := range g.queues {
		b := p.Backend(name)
		if b == nil {
			continue
		}
		for x := q.first; x != nil; x = x.nextW {
			old := x.backend
			if old.Room != b.Room { // it was gone meanwhile: what x counts as goes along
				old.Room.Waiting.Add(-1)
				b.Room.Waiting.Add(1)
				if x.entered {
					old.Exit()
					b.Room.Entered.Add(1)
				}
			}
			x.backend = b
			// A key that was taken from another part of the request than the new table's keys are would be a wrong entry.
			x.keyed = x.keyed && old.StickyTable.SameKeys(b.StickyTable)
			if x.stuck != nil {
				x.stuck = b.ByHash(x.stuck.ID)
			}
		}
		g.tellForemost(q, b.Room)
	}
}

// Rouse looks after the queues again: a server may have become usable, or not.
func (g *Group) Rouse() {
	for _, q := range g.queues {
		q.due = q.n > 0
	}
	g.due = true
}
