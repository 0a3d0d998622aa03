package exchange

import (
	"time"

	"github.com/skeinlb/skein/engine/internal/cache"
	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/internal/once"
)

// Nothing goes out while a body is compared with a stored one. So it is compressed after all if its
// server pauses, or takes long.
const (
	comparePause = 20 * time.Millisecond
	compareAll   = 100 * time.Millisecond
)

// openStored lets a response take part in the store if it is likely the same for all clients. It
// follows head, and edits are the route's changes of p.
//
// No client gets the bytes of another in any case. But it could tell by time and size that another
// has received the same, so personal responses stay out.
func (c *compressor) openStored(p *message.Response, edits *message.Edits) {
	x, audience := c.x, cache.AudienceOf(p.Fields)
	for f := range edits.Added {
		audience = max(audience, cache.AudienceOf([]message.Field{f}))
	}
	if audience == cache.Personal {
		return
	}
	if audience == cache.Public || x.servesNamedFile() || x.filters.cache.hasAnswered() ||
		coding.IsAsset(p.Header("content-type")) {
		c.once.Open(x.g.Once, c.resource, c.storable, c.coding, x.g.Loop.Now())
	}
}

// compare takes a piece of a body that has equalled a stored one so far.
func (c *compressor) compare(p Piece) bool {
	g := c.x.g
	c.once.Compare(p.Data, p.Last)
	switch c.once.State() {
	case once.Replaying:
		return c.keep(p)
	case once.Sending:
		g.Reused.Inc()
		g.Loop.StopTimer(&c.timer)
		if c.admitted { // It needs no encoder, however slow its client is.
			c.vacate()
		}
		c.ended = true
		c.saveTrailers(p)
		return c.push()
	}
	if !c.x.Own() { // The cache never pauses, and a busy loop must not get more to do.
		g.Loop.SetTimer(&c.timer, min(g.Loop.Now()+int64(comparePause), c.used+int64(compareAll)))
	}
	return c.keepPromise(p)
}

// nextKept returns the next piece of what has waited for an encoder: first what has equalled a
// stored body, and then what was kept. It clears c.keeps with the last one.
func (c *compressor) nextKept() Piece {
	if c.once.Has(once.Replaying) {
		return Piece{Data: c.once.Next(piece)}
	}
	if c.once.State() == once.Replaying {
		c.once.Close()
	}
	data := c.kept[c.taken:min(c.taken+piece, len(c.kept))]
	c.taken += len(data)
	c.keeps = c.taken < len(c.kept)
	return Piece{Data: data, Last: c.whole && !c.keeps}
}
