package sim

import (
	"testing"
	"time"
)

// A removal brings a new key for the heartbeats, which the holder gets a second after the others.
func TestARemovalCostsAHolderWithASlowDiskNoLease(t *testing.T) {
	inBubble(t, 27, 4, func(w *World, _ *Clients) {
		lead := w.Leader()
		holder, gone := w.survivors(lead)[0], w.survivors(lead)[1]
		holds(w, holder)
		w.Run(time.Second)
		takes, old := w.Takes("public"), lead.view().Keys.Heartbeat[0]
		holder.disk.slow(time.Second)
		c := lead.client()
		defer c.Close()
		if _, err := c.RemoveNode(w.tb.Context(), gone.Name); err != nil {
			w.Fatalf("remove: %v", err)
		}
		w.Until("only a new key is left", time.Minute, func() bool {
			keys := holder.view().Keys.Heartbeat
			return len(keys) == 1 && string(keys[0]) != string(old)
		})
		if w.Takes("public") != takes || w.Holder("public") != holder {
			w.Fatalf("%s has lost the address", holder.Name)
		}
	})
}
