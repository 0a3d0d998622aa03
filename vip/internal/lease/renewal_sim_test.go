package lease

import (
	"encoding/json"
	"math/rand/v2"
	"testing"
)

// This file adds renewals to the random faults of clusters and of pairs.

// awaitRenewal announces the renewal of n's guard, and runs the world until that is ready. It
// returns false if the guard refuses.
func (n *simNode) awaitRenewal() bool {
	w, m := n.w, n.m
	if !n.running() || !m.agentAlive || m.RenewalObstacle(n.now()) != "" {
		return false
	}
	w.logf("n%d announces its renewal", n.i)
	w.stalled += renewalLateness
	m.AnnounceRenewal(n.now())
	n.act()
	for end := w.now + 3000*ms; w.now < end && n.m == m && n.running() && m.agentAlive; w.run(2 * ms) {
		if m.ReadyForRenewal(n.now()) {
			return true
		}
	}
	m.CancelRenewal()
	return false
}

// exec replaces n's machine by one that resumes from s after a pause. Heartbeats wait meanwhile,
// and frames are lost, because their sockets are closed.
func (n *simNode) exec(s Snapshot, pause int64) {
	w, old := n.w, n.m
	var passed Snapshot
	text, err := json.Marshal(s)
	if err == nil {
		err = json.Unmarshal(text, &passed)
	}
	if err != nil {
		w.violate("the snapshot of n%d: %v", n.i, err)
	}
	n.m = New(n.now(), w.rng.Uint64(), old.realTime)
	_ = n.m.Resume(n.now()+pause, passed, func() error {
		n.tell()
		n.m.Local(n.now(), old.agentAlive, old.fit, "")
		for i, v := range old.vips {
			n.m.Link(n.now(), i, v.linkUp, "")
		}
		return nil
	})
	w.at(pause, func() { n.frames = nil })
	n.stop(pause)
}

// renew renews n's guard with a pause of any length, and has trouble begin during it. It
// does nothing if the guard refuses.
func (n *simNode) renew(trouble func()) {
	if !n.awaitRenewal() {
		return
	}
	w := n.w
	w.seen.count("renewed")
	longest := []int64{80 * ms, 80 * ms, 1500 * ms}[w.rng.IntN(3)]
	n.exec(n.m.Snapshot(n.now()), 1+w.rng.Int64N(longest))
	for range w.rng.IntN(3) {
		trouble()
	}
}

// renewal is a step of a schedule. A guard agrees only in a cluster at rest, so some steps first
// end all trouble.
func (w *world) renewal(n *simNode) {
	if w.rng.IntN(2) == 0 {
		loss := w.loss
		w.calm()
		w.run(1200 * ms)
		w.loss = loss
	}
	n.renew(w.mischief)
}

// pairRenewal is renewal for a pair.
func (w *world) pairRenewal(n *simNode, f *pairFaults) {
	if w.rng.IntN(2) == 0 {
		loss := w.loss
		w.peace()
		w.loss = loss
	}
	n.renew(func() { w.pairMischief(f) })
}

func requireRenewals(t *testing.T, seen counts) {
	t.Helper()
	if seen["renewed"] == 0 {
		t.Errorf("no guard was renewed: %v", seen)
	}
}

// The invariants of TestSchedules hold while guards replace their programs, also if the exec takes
// longer than a lease, and other faults begin during it.
func TestRenewalSchedules(t *testing.T) {
	draw := func(seed uint64) faults {
		f := drawFaults(seed)
		f.Steps, f.Renew = 25, 2+rand.New(rand.NewPCG(seed, 19)).IntN(3)
		return f
	}
	requireRenewals(t, seeded("TestRenewalSchedules", draw, (*faults).kinds, func(f *faults) *int { return &f.Steps }, play).run(t))
}

// So do those of TestPairSchedules. Peers take an announced renewal for lateness, hence Wakes.
func TestPairRenewalSchedules(t *testing.T) {
	draw := func(seed uint64) pairFaults {
		f := drawPairFaults(seed)
		f.Steps, f.Wakes, f.Renew = 20, true, 4+rand.New(rand.NewPCG(seed, 19)).IntN(4)
		return f
	}
	steps := func(f *pairFaults) *int { return &f.Steps }
	requireRenewals(t, seeded("TestPairRenewalSchedules", draw, (*pairFaults).kinds, steps, playPair).run(t))
}
