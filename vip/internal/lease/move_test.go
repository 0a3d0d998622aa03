package lease

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// A move is undone before, while or just after the address changes hands, and the agents apply the
// two placements in any order. The first holder is healthy throughout. It never counts as lost, and
// its connections always have the address: on the link or parked.
func TestMoveThatIsUndoneKeepsItsHolder(t *testing.T) {
	for seed := range uint64(300) {
		w := newWorld(t, seed, 3)
		w.steady = true
		w.run(1500 * ms)
		w.place(0, 0, 1)
		w.run(200*ms + w.rng.Int64N(20*ms))

		undoAfter := w.rng.Int64N(60 * ms)
		for k, to := range []int{1, 0} {
			p := model.Placement{VIP: "v0", Node: simName(to), Drain: time.Minute}
			p.Epoch = model.Epoch{Generation: 1, Index: uint64(10 + k)}
			for _, n := range w.nodes {
				lag := w.rng.Int64N([]int64{5 * ms, 100 * ms, 5 * ms}[n.i])
				w.at(int64(k)*undoAfter+lag, func() { n.apply(0, p) })
			}
		}
		holder := w.nodes[0]
		v := holder.m.vips[0]
		for range 3000 {
			w.run(ms / 10)
			if v.lapsed || !v.held && !v.Parked() {
				t.Fatalf("seed %d: the holder has lost the address: %s", seed, holder.m.WhyLost(0))
			}
		}
		if !holder.answers(0) || v.heldEpoch.Index != 11 {
			t.Fatalf("seed %d: answers %v at epoch %v, want true at 1.11", seed, holder.answers(0), v.heldEpoch)
		}
	}
}
