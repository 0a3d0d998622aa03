package exchange

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/once"
)

// admit gives c one of the loop's places for an encoder, and reports whether there is one.
//
// Streams and slow downloads could keep all places for hours. So the body that has waited longest
// for one of its peers gives its place up, and continues uncompressed. Bodies that wait for the
// processor keep theirs, which bounds the work of an overloaded loop.
func (c *compressor) admit() bool {
	g := c.x.g
	c.used = g.Loop.Now()
	if len(g.compressors) >= g.Bounds.Encoders {
		idlest := c
		for _, other := range g.compressors {
			if busy := other.held || other.queued; !busy && other.used < idlest.used {
				idlest = other
			}
		}
		if idlest == c {
			return false
		}
		if idlest.once.State() == once.Copying { // A body that ends uncompressed is not worth storing.
			idlest.once.Close()
		}
		idlest.vacate()
		idlest.encoder = g.encoders.Reclaim(idlest.coding, idlest.encoder)
	}
	g.compressors, c.admitted = append(g.compressors, c), true
	return true
}

func (c *compressor) vacate() {
	g := c.x.g
	i := slices.Index(g.compressors, c)
	g.compressors, c.admitted = slices.Delete(g.compressors, i, i+1), false
}

// shrinkEncodersEvery is the time after which the encoders of a peak begin to be freed.
const shrinkEncodersEvery = 10 * time.Second

// putEncoder takes back the encoder of a body that has ended.
func (g *Group) putEncoder(e *coding.Encoder) {
	g.encoders.Put(e)
	g.scheduleShrink()
}

func (g *Group) scheduleShrink() {
	if !g.shrinkTimer.Set() && g.encoders.HasSurplus() {
		g.Loop.SetTimer(&g.shrinkTimer, g.Loop.Now()+int64(shrinkEncodersEvery))
	}
}

// encoderShrinker owns Group.shrinkTimer.
type encoderShrinker struct{ g *Group }

func (s encoderShrinker) Expired() {
	s.g.encoders.Shrink()
	s.g.scheduleShrink()
}
