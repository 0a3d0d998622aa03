package sim

import (
	"strings"
	"testing"
	"time"
)

// Only heartbeats reach the holder. It keeps its address until it misses a revision.
func TestHolderThatMissesARevisionGivesWay(t *testing.T) {
	inBubble(t, 1, 3, func(w *World, c *Clients) {
		holder := w.Holder("public")
		for _, n := range w.Nodes {
			if n != holder {
				w.Cut(n, holder, cutStreams)
				w.Cut(holder, n, cutStreams)
			}
		}
		if w.Run(15 * time.Second); w.Holder("public") != holder {
			w.Fatalf("the address has moved without a change")
		}
		w.succeeds("apply", c.Apply(w.other(holder), strings.Replace(c.conf, "= 80", "= 81", 1)))
		w.Until("another node holds the address", 15*time.Second, func() bool {
			h := w.Holder("public")
			return h != nil && h != holder
		})
	})
}
