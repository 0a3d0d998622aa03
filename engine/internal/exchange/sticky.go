package exchange

import (
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// classify finds out where stickiness and balancing want the request; q is nil for a session.
func (x *Exchange) classify(q *message.Request) {
	x.hash, x.hashed = x.backend.Key(q, x.addr)
	x.stuck = x.bound(x.backend, q)
}

// bound returns the server of b to which the client is bound, or nil. What a table knows the client by is noted.
func (x *Exchange) bound(b *plan.Backend, q *message.Request) *plan.Server {
	switch {
	case b.StickyCookie != nil && q != nil:
		if v := q.Cookie(b.StickyCookie.Name); v != nil {
			return b.ByCookie(v)
		}
	case b.StickyTable != nil && x.g.Sticky != nil:
		t := b.StickyTable
		if x.key, x.keyed = t.KeyOf(q, x.addr); x.keyed {
			if id, ok := x.g.Sticky.Lookup(t.ID, x.key); ok {
				return b.ByHash(id)
			}
		}
	}
	return nil
}

// pick chooses a server, by stickiness if there is any, or else by balancing.
func (x *Exchange) pick() *plan.Server {
	if s := x.stuck; s != nil && x.tried&s.Bit() == 0 && s.TakesStuck() {
		return s
	}
	x.learn = true
	return x.backend.Pick(plan.Want{Loop: x.g.ID, Now: x.g.Loop.Now(), Hash: x.hash, Hashed: x.hashed, Tried: x.tried})
}

// cookie returns the Set-Cookie value that binds the client to its server, if it is not bound already.
func (x *Exchange) cookie() []byte {
	if !x.learn || x.backend.StickyCookie == nil {
		return nil
	}
	return x.backend.SetCookie(x.target)
}

// bindStored binds a new client that gets a stored answer, and returns the cookie for that. If a
// split has chosen the backend, the client's next request must get the same one.
func (x *Exchange) bindStored() []byte {
	b := x.backend
	switch {
	case x.stuck != nil, b.StickyCookie == nil && !x.keyed:
		return nil
	case x.target != nil && x.target.Backend == b.Name: // It has validated the answer.
		return x.cookie()
	case x.action.Split == nil:
		return nil
	}
	s := x.pick()
	if s == nil {
		return nil
	}
	if x.keyed {
		x.g.Sticky.Learn(b.StickyTable.ID, x.key, s.ID, b.StickyTable.TTL)
		return nil
	}
	return b.SetCookie(s)
}

// remember enters the choice of a server into the sticky table.
func (x *Exchange) remember() {
	if x.learn && x.keyed {
		t := x.backend.StickyTable
		x.g.Sticky.Learn(t.ID, x.key, x.target.ID, t.TTL)
		x.learn = false
	}
}

// rememberGiven enters the server under the cookie that it sets with its response: the client's next request brings it.
func (x *Exchange) rememberGiven(p *message.Response) {
	t := x.backend.StickyTable
	if t == nil || x.g.Sticky == nil {
		return
	}
	if key, ok := t.KeyGiven(p); ok && !(x.keyed && key == x.key) {
		x.g.Sticky.Learn(t.ID, key, x.target.ID, t.TTL)
	}
}
