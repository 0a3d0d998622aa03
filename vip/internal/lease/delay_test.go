package lease

import (
	"strings"
	"testing"
	"time"
)

const minute = int64(time.Minute)

// holding is a world of so many nodes in which the first one holds a VIP.
func holding(t *testing.T, nodes int) *world {
	t.Helper()
	w := newWorld(t, 1, nodes)
	w.steady = true
	for _, n := range w.nodes {
		n.tell()
		n.act()
	}
	w.run(1500 * ms)
	w.place(0, 0, 1)
	w.run(500 * ms)
	if !w.nodes[0].answers(0) {
		t.Fatal("the first holder does not hold")
	}
	return w
}

// lapses reports whether the first node has let go of its VIP by a second after the trouble has begun.
func (w *world) lapses(trouble func()) bool {
	v := w.nodes[0].m.vips[0]
	before := v.lapsedAt
	trouble()
	w.run(1000 * ms)
	return v.lapsedAt != before
}

// stalls stops the nodes for d each.
func (w *world) stalls(d int64, nodes ...int) func() {
	return func() {
		for _, i := range nodes {
			w.nodes[i].stop(d)
		}
	}
}

// Stalls that come once a minute are too rare for a guard's measure of its own lateness. Each of them cost the lease, for ever.
func TestRareDelaysStopCostingTheLease(t *testing.T) {
	for _, c := range []struct {
		name    string
		nodes   int
		stalled []int
	}{{"the holder", 3, []int{0}}, {"both others", 3, []int{1, 2}}, {"three of four others", 5, []int{1, 2, 4}}} {
		w := holding(t, c.nodes)
		for i, want := range []bool{true, true, false, false} {
			if got := w.lapses(w.stalls(150*ms, c.stalled...)); got != want {
				t.Errorf("%s, stall %d: the lease was lost: %v, want %v", c.name, i+1, got, want)
			}
			w.run(minute)
		}
		n := w.nodes[0]
		if why := n.m.profileWhy(n.now()); !strings.HasPrefix(why, "heartbeats from a majority were late 4 times, by up to ") {
			t.Errorf("%s: the reason is %q", c.name, why)
		}
		if len(c.stalled) > 1 {
			continue // once is enough for what takes long to play
		}
		if w.run(delayMemory - minute); n.m.prof != profileFor(true, 0, 0) {
			t.Errorf("%s: long after the last stall the profile is %+v", c.name, n.m.prof)
		}
	}
}

// What costs no lease, or what no profile would help against, must not make a failover slower.
func TestWhatIsNoDelayOfAMajorityLeavesTheProfile(t *testing.T) {
	for _, c := range []struct {
		name    string
		nodes   int
		times   int
		trouble func(w *world)
	}{
		{"a single stall", 5, 1, func(w *world) { w.stalls(150*ms, 0)() }},
		{"one other of two", 3, 3, func(w *world) { w.stalls(150*ms, 1)() }},
		{"two others of four", 5, 3, func(w *world) { w.stalls(150*ms, 1, 3)() }},
		{"stops", 3, 3, func(w *world) { w.stalls(1500*ms, 0)() }},
		{"cuts", 3, 3, func(w *world) {
			for j := range w.nodes {
				w.cut[[2]int{j, 0}] = true
			}
			w.at(150*ms, func() { clear(w.cut) })
		}},
	} {
		w := holding(t, c.nodes)
		for range c.times {
			c.trouble(w)
			w.run(3000 * ms)
		}
		if n := w.nodes[0]; n.m.prof != profileFor(true, 0, 0) {
			t.Errorf("%s: the profile is %+v: %s", c.name, n.m.prof, n.m.profileWhy(n.now()))
		}
	}
}

// A long delay is forgotten while shorter ones go on.
func TestDelaysAreAsLongAsTheyWereOfLate(t *testing.T) {
	var d delays
	now := int64(time.Hour)
	d.add(now-500*ms, now)
	for i := range 25 {
		now += minute
		d.add(now-30*ms, now)
		if got := d.worst(now); i < 9 && got != 500*ms || i >= 20 && got != 30*ms {
			t.Errorf("after %d minutes: %v", i+1, span(got))
		}
	}
}

// Tests rely on long leases. A margin that grew with the lateness would halve them.
func TestLongLeasesOutlastRepeatedStalls(t *testing.T) {
	for _, stalled := range [][]int{{0}, {1, 2}, {0, 1, 2}} {
		w := holding(t, 3)
		for _, n := range w.nodes {
			n.m.UseLongLeases()
		}
		for i := range 10 {
			w.run(1000*ms + int64(i)*37*ms)
			if w.lapses(w.stalls(650*ms, stalled...)) {
				t.Fatalf("stall %d of the nodes %v has ended the lease", i+1, stalled)
			}
		}
	}
}
