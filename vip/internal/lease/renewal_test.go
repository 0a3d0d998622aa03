package lease

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// restingTrio returns three nodes of which n0 holds v0.
func restingTrio(t *testing.T, seed uint64) *world {
	w := newWorld(t, seed, 3)
	w.steady = true
	w.run(1500 * ms)
	w.place(0, 0, ms)
	w.run(1000*ms + w.rng.Int64N(100*ms))
	return w
}

func restingPair(available bool) func(*testing.T, uint64) *world {
	return func(t *testing.T, seed uint64) *world {
		w := pairPlaced(t, seed, available)
		w.steady = true
		w.run(1000*ms + w.rng.Int64N(100*ms))
		return w
	}
}

func mustAwaitRenewal(t *testing.T, n *simNode) Snapshot {
	t.Helper()
	if !n.awaitRenewal() {
		t.Fatalf("n%d refuses its renewal: %q", n.i, n.m.RenewalObstacle(n.now()))
	}
	return n.m.Snapshot(n.now())
}

// Each guard in turn is renewed with a pause of 300 ms, which is five times its usual promise. The
// holder answers throughout, by grants, and no node remembers a delay.
func TestARenewalLeavesNoGap(t *testing.T) {
	for name, resting := range map[string]func(*testing.T, uint64) *world{
		"three nodes": restingTrio, "pair": restingPair(true), "pair with a tie-break": restingPair(false),
	} {
		for seed := range uint64(10) {
			w := resting(t, seed)
			holder := w.nodes[0]
			since := holder.m.vips[0].heldSince
			for i := range w.nodes {
				n := w.nodes[len(w.nodes)-1-i]
				n.exec(mustAwaitRenewal(t, n), 300*ms)
				for after := range 3000 {
					w.run(ms)
					if v := holder.m.vips[0]; !holder.answers(0) || v.Alone() || v.heldSince != since {
						t.Fatalf("%s, seed %d: n0 has lost its lease %d ms after the exec of n%d", name, seed, after, n.i)
					}
				}
			}
			for _, n := range w.nodes {
				if d := n.m.delays.worst(n.now()); d != 0 {
					t.Errorf("%s, seed %d: n%d remembers a delay of %v", name, seed, n.i, time.Duration(d))
				}
			}
		}
	}
}

// Only n1 grants v0 to its holder n0, which is cut off during n1's exec. The VIP is placed on n2,
// and nothing but the promise that n1 has inherited keeps the two apart.
func TestARenewedGuardKeepsThePromisesOfThePreviousOne(t *testing.T) {
	play := func(change func(*Snapshot)) (broken string) {
		w := restingTrio(t, 1)
		w.schedule, w.seen = &faults{}, counts{}
		defer func() { broken = failure(recover()) }()
		voter, next := w.nodes[1], w.nodes[2]
		s := mustAwaitRenewal(t, voter)
		change(&s)
		next.m.vips[0].promUntil = 0 // As if the last claims of n0 had not reached it.
		w.nodes[0].m.peers[1].leases[0] = lease{}
		voter.exec(s, 50*ms)
		for j := range w.nodes {
			w.cut[[2]int{0, j}], w.cut[[2]int{j, 0}] = true, true
		}
		w.place(0, next.i, ms)
		w.until(2000*ms, func() bool { return next.answers(0) })
		return ""
	}
	if broken := play(func(*Snapshot) {}); broken != "" {
		t.Error(broken)
	}
	forget := func(s *Snapshot) { s.VIPs["v0"] = vipSnapshot{} }
	if broken := play(forget); !strings.Contains(broken, "both answer") {
		t.Errorf("without the promise: got %q, want two nodes that answer", broken)
	}
}

// One member of a pair loses its power during the other's exec, so the new guard never hears it.
func TestARenewedGuardSurvivesTheLossOfItsPeer(t *testing.T) {
	for _, available := range []bool{true, false} {
		w := restingPair(available)(t, 1)
		n := w.nodes[0]
		s := mustAwaitRenewal(t, n)
		w.nodes[1].down = true
		n.exec(s, 50*ms)
		w.until(2*maxPromise, func() bool {
			if !n.answers(0) {
				t.Fatalf("available: %v: n0 has stopped answering for its own VIP", available)
			}
			return n.answers(1)
		})
	}
}

func TestWhatIsUnderWayPreventsARenewal(t *testing.T) {
	for want, cause := range map[string]func(w *world){
		"it has just started":              func(w *world) { w.nodes[0].boot() },
		"the guard of n1 has just started": func(w *world) { w.nodes[1].boot() },
		"the heartbeats of n1 do not":      func(w *world) { w.nodes[1].down = true },
		"n1 does not receive":              func(w *world) { w.cut[[2]int{2, 1}] = true },
		"v1 is in a VRRP group":            func(w *world) { w.nodes[0].m.vips[1].routing.in = true },
		"this node is still draining": func(w *world) {
			w.schedule, w.seen = &faults{Planned: 1}, counts{}
			w.place(0, 1, ms)
		},
		"n1 is still draining": func(w *world) {
			w.place(1, 1, ms)
			w.run(300 * ms)
			w.schedule, w.seen = &faults{Planned: 1}, counts{}
			w.place(1, 2, ms)
		},
	} {
		w := restingTrio(t, 1)
		cause(w)
		w.run(600 * ms)
		if n := w.nodes[0]; !strings.Contains(n.m.RenewalObstacle(n.now()), want) {
			t.Errorf("got %q, want %q", n.m.RenewalObstacle(n.now()), want)
		}
	}
}

// The file is what the first guard of this revision has written. A guard that cannot read all of it
// any more needs a new model.RenewalRevision, and a new file.
func TestTheSnapshotOfThisRevisionStaysReadable(t *testing.T) {
	text, err := os.ReadFile(fmt.Sprintf("testdata/snapshots/%d.json", model.RenewalRevision))
	if err != nil {
		t.Fatal(err)
	}
	var s Snapshot
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&s); err != nil {
		t.Fatal(err)
	}
	n := restingPair(false)(t, 1).nodes[0]
	n.exec(s, 0)
	own, other := n.m.vips[0], n.m.vips[1]
	if !own.held || n.m.LeaseEnd(0) != s.VIPs["v0"].Hold.Leases["n1"] {
		t.Errorf("v0: held: %v, until %d; the file has %+v", own.held, n.m.LeaseEnd(0), s.VIPs["v0"].Hold)
	}
	if other.promised != model.IDOf("n1") || other.promUntil == 0 || !n.m.heldByPeer(1, 0) {
		t.Errorf("v1 is promised to %s until %d, want n1 as its holder", n.m.nameOf(other.promised), other.promUntil)
	}
}

// The gate would close during the pause, and the host would stop answering.
func TestARenewalWaitsForAGateThatClosesSoon(t *testing.T) {
	n := restingTrio(t, 1).nodes[0]
	mustAwaitRenewal(t, n)
	n.m.vips[0].gateCloses = n.now() + renewalRoom/2
	if n.m.ReadyForRenewal(n.now()) {
		t.Error("the guard is ready")
	}
}

func TestARenewedHolderAnnouncesItsVIP(t *testing.T) {
	w := restingTrio(t, 1)
	w.run(60_000 * ms) // The announcements of the first placement are over.
	n := w.nodes[0]
	s := mustAwaitRenewal(t, n)
	v := n.m.vips[0]
	before := v.announcer
	n.m.restoreVIP(n.now(), 0, s.VIPs[v.Name])
	if v.announcer == before {
		t.Error("no announcement is due")
	}
}
