package lease

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

const simGrace = 3 * time.Second

// keeps reports whether the agent of n would keep its connections to v0.
func (n *simNode) keeps() bool {
	v := n.m.vips[0]
	return v.held || v.park.planned || v.retained
}

// forwardsTo reports whether the agent of n would forward the packets of v0 to o.
func (n *simNode) forwardsTo(o *simNode) bool {
	var r Report
	Again(&r.Peers)
	n.m.reportPeer(n.now(), n.m.peers[n.m.peerIndex(o.m.self)], &r)
	p := r.Peers[simName(o.i)]
	listed := slices.Contains(slices.Concat(p.Awaited, p.Parked, p.Held), "v0")
	return listed && !slices.Contains(p.Abandoned, "v0")
}

func (w *world) cutFor(d int64, nodes ...*simNode) {
	for _, n := range nodes {
		w.site.side[n.i] = 2*n.i + 1
	}
	w.rewire()
	w.at(d, func() {
		clear(w.site.side)
		w.rewire()
	})
}

// pauses are the ways in which a node stands still for the time d.
var pauses = map[string]func(n *simNode, d int64){
	"processes": func(n *simNode, d int64) { n.stop(d) },
	"link":      func(n *simNode, d int64) { n.w.cutFor(d, n) },
	"machine": func(n *simNode, d int64) {
		n.w.cutFor(d, n)
		n.stop(d)
	},
	"machine and clock": func(n *simNode, d int64) {
		n.w.cutFor(d, n)
		n.w.at(d, func() { n.off -= d })
		n.stop(d)
		clear(n.links) // Its gate outlasts its lease, which is a known exception.
	},
	"agent": func(n *simNode, d int64) {
		for after, stalled := range map[int64]bool{0: true, d: false} {
			n.input(after, func(m *Machine) {
				m.Stalled(stalled)
				m.Local(n.now(), !stalled, !stalled, "")
			})
		}
	},
}

// survives runs for a time. It fails if owner drops its connections, if the node that their packets
// go to would reset them, or if owner does not serve them in the end.
func (w *world) survives(owner *simNode, d int64) {
	w.t.Helper()
	for end := w.now + d; w.now < end; w.run(5 * ms) {
		if !owner.keeps() {
			w.t.Fatalf("n%d has dropped its connections: %s", owner.i, owner.m.WhyLost(0))
		}
		if to := w.nodes[w.site.follows[0]]; to != owner && !to.forwardsTo(owner) {
			w.t.Fatalf("n%d resets the connections of n%d", to.i, owner.i)
		}
	}
	if v := owner.m.vips[0]; !v.answers() && !v.Parked() {
		w.t.Fatalf("n%d does not serve its connections", owner.i)
	}
}

// Each host pauses in turn, and the first holder has its connections throughout.
func TestConnectionsSurvivePausesWithinTheGrace(t *testing.T) {
	for kind, pause := range pauses {
		for nodes := 2; nodes <= 3; nodes++ {
			for seed, d := range []int64{200 * ms, 500 * ms, 1500 * ms, 2800 * ms} {
				t.Run(fmt.Sprintf("%s/%d nodes/%d ms", kind, nodes, d/ms), func(t *testing.T) {
					w := newSite(t, uint64(seed), nodes, nil)
					for _, n := range append(slices.Clone(w.nodes), w.nodes[0]) {
						pause(n, d)
						w.survives(w.nodes[0], 4500*ms)
					}
				})
			}
		}
	}
}

// No grace period runs on a node that is cut off itself.
func TestConnectionsSurviveALongCutOfAStandbyOrOfAll(t *testing.T) {
	for nodes := 2; nodes <= 3; nodes++ {
		for first := range 2 {
			w := newSite(t, 1, nodes, nil)
			w.cutFor(8000*ms, w.nodes[first:]...)
			w.survives(w.nodes[0], 12000*ms)
		}
	}
}

func TestDrainingConnectionsSurviveBlockedHeartbeats(t *testing.T) {
	w := newSite(t, 1, 2, nil)
	w.nodes[0].stop(1000 * ms)
	w.survives(w.nodes[0], 3000*ms)
	w.site.blocked[0] = true
	w.rewire()
	w.survives(w.nodes[0], 8000*ms)
}

func TestConnectionsEndWithTheGraceOnBothNodes(t *testing.T) {
	for kind, pause := range pauses {
		for nodes := 2; nodes <= 3; nodes++ {
			w := newSite(t, 1, nodes, nil)
			previous, next := w.nodes[0], w.nodes[1]
			pause(previous, 5000*ms)
			w.within(1000*ms, "a takeover", func() bool { return next.answers(0) })
			w.run(int64(simGrace) - 20*ms)
			before := next.forwardsTo(previous)
			w.run(40 * ms)
			if after := next.forwardsTo(previous); !before || after {
				t.Errorf("%s, %d nodes: forwarded before the end of the grace %v, after it %v", kind, nodes, before, after)
			}
			w.run(3000 * ms)
			if previous.keeps() {
				t.Errorf("%s, %d nodes: the previous holder keeps connections whose clients were reset", kind, nodes)
			}
		}
	}
}

func TestAKnownDeathGetsNoGrace(t *testing.T) {
	w := newSite(t, 1, 2, nil)
	dead, next := w.nodes[0], w.nodes[1]
	dead.input(0, func(m *Machine) {
		m.Deserted(true)
		m.Local(dead.now(), false, false, "")
	})
	w.within(500*ms, "a takeover", func() bool { return next.answers(0) })
	if dead.keeps() || next.forwardsTo(dead) {
		t.Errorf("kept %v, forwarded %v; want neither", dead.keeps(), next.forwardsTo(dead))
	}
}

// A holder without a grace period, such as an older guard, has reset the clients at once.
func TestNothingIsKeptForAHolderThatDoesNotWait(t *testing.T) {
	w := newSite(t, 1, 2, nil)
	for _, v := range w.nodes[1].m.vips {
		v.Grace = 0
	}
	w.nodes[0].stop(1000 * ms)
	w.run(2000 * ms)
	if w.nodes[0].keeps() {
		t.Error("the previous holder keeps its connections")
	}
}

// Both sides of a split have served clients. The winner needs time for its rules.
func TestTheWinnerOfASplitCallsClientsOnlyWhenItCanForward(t *testing.T) {
	w := newSite(t, 1, 2, nil)
	winner, loser := w.nodes[0], w.nodes[1]
	w.site.side[winner.i] = 2
	w.rewire()
	w.run(8500 * ms)
	clear(w.site.side)
	w.rewire()
	w.run(forwardingSetup)
	if w.site.follows[0] != loser.i {
		t.Fatal("the clients were called at once")
	}
	w.survives(loser, 2000*ms)
	if w.site.follows[0] != winner.i {
		t.Error("the clients were not called")
	}
}

func TestAPauseIsMeasuredByTheOtherNode(t *testing.T) {
	for _, kind := range []string{"processes", "machine", "machine and clock", "agent"} {
		w := newSite(t, 1, 2, nil)
		pauses[kind](w.nodes[0], 1500*ms)
		w.run(3000 * ms)
		own, seen := w.nodes[0].m.peers[0].pauses, w.nodes[1].m.peers[0].pauses
		if own.count != 0 || seen.count != 1 || seen.length < 1450*ms || seen.length > 1550*ms {
			t.Errorf("%s: the paused node has %+v, the other %+v", kind, own, seen)
		}
	}
}

// A busy or distant cluster has long detection times. A node that wakes near the end of its own
// has missed the heartbeats of its peer, which is no pause of that peer.
func TestAPauseAsLongAsTheDetectionTimeIsNotMutual(t *testing.T) {
	for length := 900 * ms; length <= 1200*ms; length += 20 * ms {
		w := newSite(t, 1, 2, nil)
		for _, n := range w.nodes {
			n.m.UseLongLeases()
		}
		w.run(2000 * ms)
		pauses["machine"](w.nodes[0], length)
		w.run(3000 * ms)
		own, seen := w.nodes[0].m.peers[0].pauses, w.nodes[1].m.peers[0].pauses
		if own.count != 0 || length > maxPromise && seen.count != 1 {
			t.Errorf("%d ms: the paused node has %+v, the other %+v", length/ms, own, seen)
		}
	}
}

// The observer stands still for a moment, just when the paused node's detection time ends.
func TestABriefStallOfTheObserverHidesNoPause(t *testing.T) {
	w := newSite(t, 1, 2, nil)
	pauses["machine"](w.nodes[0], 1500*ms)
	w.nodes[1].stop(300 * ms)
	w.run(3000 * ms)
	if seen := w.nodes[1].m.peers[0].pauses; seen.count != 1 {
		t.Errorf("the observer has %+v", seen)
	}
}

func TestTheTailCarriesRetainedAndAbandonedVIPs(t *testing.T) {
	var sent, got Message
	sent.note[0] = 1
	sent.retained.add(0)
	sent.abandoned.add(255)
	tail := sent.appendTail(nil)
	got.readTail(tail)
	if got != sent || len(tail) != sent.tailSize() || len(tail) > wireTail {
		t.Errorf("%d bytes give %v and %v", len(tail), got.retained, got.abandoned)
	}
}
