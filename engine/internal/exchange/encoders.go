package exchange

import "slices"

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
			if busy := other.held || other.queued || other.keeps; !busy && other.used < idlest.used {
				idlest = other
			}
		}
		if idlest == c {
			return false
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
