package lease

import "testing"

// The survivor of a pair lives on answers of the tie-break, which cannot be good for longer than the other node was told. When it woke up late, its
// profile and its gate grew all the same. No lease was as long as that gate, and nobody answered for the addresses until the profile shrank again.
func TestPairSurvivorThatWakesUpLateGoesOn(t *testing.T) {
	for _, late := range []int64{30 * ms, 70 * ms, 120 * ms, 200 * ms, 400 * ms, 900 * ms} {
		for after := int64(0); after < 600*ms; after += 37 * ms {
			w := pairPlaced(t, uint64(after), false)
			n := w.nodes[1]
			w.nodes[0].down = true
			w.run(after)
			w.wakes = true
			n.stop(late)
			w.run(late + promiseAgain)
			for range 2000 {
				if w.run(ms); !n.answers(0) || !n.answers(1) {
					t.Fatalf("%d ms late, %d ms after the other's death: answers for its own VIP: %v, for the other's: %v", late/ms, after/ms, n.answers(1), n.answers(0))
				}
			}
		}
	}
}

// A returning node grants nothing in its first second. That costs the holder nothing, and a pause
// just then costs only its own time.
func TestPairReturnCostsOnlyAHolderThatPauses(t *testing.T) {
	for pause, most := range map[int64]int64{0: 0, 55 * ms: 55 * ms} {
		for after := 100 * ms; after < 800*ms; after += 37 * ms {
			w := pairPlaced(t, uint64(after), false)
			back, holder := w.nodes[0], w.nodes[1]
			back.down = true
			w.run(2000*ms + after)
			back.down = false
			back.boot()
			var outage int64
			for at := int64(0); at < 2000*ms; at += ms {
				if at == after && pause > 0 {
					holder.stop(pause)
				}
				if w.run(ms); !holder.answers(0) {
					outage += ms
				}
			}
			if outage > most {
				t.Errorf("pause of %d ms, %d ms after the return: outage of %d ms, want at most %d",
					pause/ms, after/ms, outage/ms, most/ms)
			}
		}
	}
}
