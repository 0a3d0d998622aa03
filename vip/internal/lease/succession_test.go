package lease

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/vip/internal/model"
)

// ordered returns a calm world in which n0 holds v0, with these successors. All disks hang.
func ordered(t *testing.T, nodes int, successors ...int) *world {
	w := newSuccessionWorld(t, 1, nodes)
	w.steady = true
	w.log.place(0, 0, 0)
	w.log.order(0, successors...)
	w.run(500 * ms)
	w.log.hangs = slices.Repeat([]bool{true}, nodes)
	w.wantHolders(0)
	return w
}

// wantHolders checks which nodes have held v0, and that the last of them answers.
func (w *world) wantHolders(want ...int) {
	w.t.Helper()
	if got := w.log.adds[0]; !slices.Equal(got, want) {
		w.t.Fatalf("v0 was added by %v, want %v", got, want)
	}
	if last := w.nodes[want[len(want)-1]]; !last.answers(0) {
		w.t.Fatalf("n%d does not respond: %q", last.i, last.m.explain(last.now(), 0))
	}
}

func (n *simNode) report(alive, fit bool) {
	n.alive, n.fit = alive, fit
	n.m.Local(n.now(), alive, fit, "the test says so")
	n.act()
}

func (w *world) cutBetween(a int, others ...int) {
	for _, b := range others {
		w.cut[[2]int{a, b}], w.cut[[2]int{b, a}] = true, true
	}
}

func TestSuccessorTakesOverWithinARoundTripOfTheRelease(t *testing.T) {
	for name, fault := range map[string]func(*simNode){
		"agent dies": func(n *simNode) { n.report(false, false) },
		"unfit":      func(n *simNode) { n.report(true, false) },
		"link down":  func(n *simNode) { n.m.Link(n.now(), 0, false, ""); n.act() },
	} {
		t.Run(name, func(t *testing.T) {
			w := ordered(t, 3, 2, 1, 0)
			fault(w.nodes[0])
			w.run(3 * ms)
			w.wantHolders(0, 2)
			w.run(2000 * ms)
			w.wantHolders(0, 2)
		})
	}
}

// The successor needs its own grant, and its promise to the holder ends after the suspicion.
func TestSuccessorTakesOverWhenThePromisesEnd(t *testing.T) {
	w := ordered(t, 3, 1, 2, 0)
	w.nodes[0].down = true
	w.nodes[1].m.vips[0].promUntil += 70 * ms
	w.nodes[1].owed[0] += 70 * ms
	w.run(w.nodes[1].m.vips[0].promUntil - w.now + ms)
	w.wantHolders(0, 1)
}

func TestSuccessorsFollowOneAnotherAndEpochsGrow(t *testing.T) {
	w := ordered(t, 5, 3, 1, 4, 2, 0)
	w.nodes[0].down = true
	w.run(100 * ms)
	first := w.log.newest[0]
	w.nodes[3].down = true
	w.run(100 * ms)
	w.wantHolders(0, 3, 1)
	if second := w.log.newest[0]; second.Generation <= first.Generation || second.Index != w.placements[0].Epoch.Index {
		t.Errorf("epoch %v follows %v, want a higher generation and the index of the placement", second, first)
	}
}

func TestSuccessorsThatCannotHoldAreSkippedAtOnce(t *testing.T) {
	w := ordered(t, 5, 1, 2, 3, 4, 0)
	w.nodes[1].report(true, false)
	w.nodes[2].m.Link(w.now, 0, false, "")
	w.nodes[2].act()
	w.run(5 * ms)
	w.nodes[0].report(false, false)
	w.run(3 * ms)
	w.wantHolders(0, 3)
}

func TestSuccessorIsOnlyANodeOfTheOrder(t *testing.T) {
	w := ordered(t, 3, 1, 0)
	w.nodes[1].report(true, false)
	w.nodes[0].report(true, false)
	w.run(2000 * ms)
	w.nodes[0].report(true, true)
	w.run(5 * ms)
	w.wantHolders(0, 0)
}

// The first successor has an order without itself, so it never steps.
func TestSuccessorDoesNotWaitForEverForTheOneBeforeIt(t *testing.T) {
	w := ordered(t, 3, 2, 1, 0)
	w.nodes[2].seen[0].Successors = nil
	w.nodes[2].tell()
	w.nodes[0].report(false, false)
	w.run(w.nodes[1].m.prof.promise + 3*ms)
	w.wantHolders(0, 1)
}

// Each has an order that begins with itself, so both take the same epoch.
func TestSuccessorsThatStepAtOnceAgreeOnOne(t *testing.T) {
	w := ordered(t, 3, 2, 1, 0)
	w.nodes[1].seen[0].Successors = []string{"n1", "n2"}
	w.nodes[1].tell()
	w.nodes[0].down = true
	w.cutBetween(0, 1, 2)
	w.run(40 * ms)
	for _, n := range w.nodes[1:] {
		n.m.learn(w.now, n.m.vips[0], model.Epoch{Generation: 2, Index: 1}, n.m.self, false)
	}
	w.run(300 * ms)
	w.wantHolders(0, 1)
}

// Otherwise two that step at once could hold the VIP at the same epoch, one after the other.
func TestSuccessorsStepToDifferentEpochs(t *testing.T) {
	epochs := map[model.Epoch]bool{}
	for _, unfit := range []int{1, 2} {
		w := ordered(t, 3, 1, 2, 0)
		w.nodes[unfit].report(true, false)
		w.nodes[0].report(true, false)
		w.run(5 * ms)
		w.wantHolders(0, 3-unfit)
		epochs[w.log.newest[0]] = true
	}
	if len(epochs) != 2 {
		t.Errorf("the first and the second successor both step to %v", epochs)
	}
}

func TestSuccessorLeavesAHolderThatOthersHear(t *testing.T) {
	w := ordered(t, 3, 1, 2, 0)
	w.cutBetween(0, 1)
	w.run(2000 * ms)
	w.wantHolders(0)
}

// A step that no voter hears would win when the successor is heard again.
func TestSuccessorThatIsNotHeardTakesNoStep(t *testing.T) {
	w := ordered(t, 3, 1, 0)
	w.cut[[2]int{1, 0}], w.cut[[2]int{1, 2}] = true, true
	w.run(300 * ms)
	w.nodes[0].report(true, false)
	w.run(300 * ms)
	w.nodes[0].report(true, true)
	w.run(300 * ms)
	clear(w.cut)
	w.run(1000 * ms)
	w.wantHolders(0, 0)
}

func TestSuccessorWaitsForTheHolderAfterAFaultOfAllNodes(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"network": func(w *world) {
			w.cutBetween(0, 1, 2)
			w.cutBetween(1, 2)
			w.run(500 * ms)
			clear(w.cut)
			w.cutBetween(0, 1, 2)
			w.run(55 * ms)
			clear(w.cut)
		},
		"hypervisor": func(w *world) {
			w.nodes[0].stop(530 * ms)
			w.nodes[1].stop(500 * ms)
			w.nodes[2].stop(500 * ms)
		},
		"hypervisor, with heartbeats in the queues": func(w *world) {
			w.nodes[0].stop(530 * ms)
			w.run(2 * ms)
			w.nodes[1].stop(498 * ms)
			w.run(23 * ms)
			w.nodes[2].stop(477 * ms)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := ordered(t, 3, 1, 2, 0)
			fault(w)
			w.run(2000 * ms)
			w.wantHolders(0, 0)
		})
	}
}

// The leader hears that a node is fit again before the successor does.
func TestSuccessorIgnoresAReportOlderThanThePlacement(t *testing.T) {
	w := ordered(t, 3, 1, 2, 0)
	clear(w.log.hangs)
	w.nodes[2].report(true, false)
	w.run(5 * ms)
	w.cut[[2]int{2, 1}] = true
	w.nodes[2].report(true, true)
	w.log.place(0, 2, 0)
	w.run(30 * ms)
	clear(w.cut)
	w.run(500 * ms)
	w.wantHolders(0, 2)
}

func TestSuccessorKeepsTheVIPWhateverTheLogGetsAfterwards(t *testing.T) {
	w := ordered(t, 3, 1, 2, 0)
	w.nodes[0].report(true, false)
	w.run(10 * ms)
	w.nodes[0].report(true, true)
	clear(w.log.hangs)
	w.log.place(0, 0, 0) // by a leader that has not heard of the step
	w.run(500 * ms)
	w.log.record(w.nodes[2])
	w.run(500 * ms)
	w.wantHolders(0, 1)
	if p := w.placements[0]; p.Node != "n1" || len(w.nodes[2].m.Status(w.now).Newest) > 0 {
		t.Errorf("the log has %+v, and the guard still reports %v", p, w.nodes[2].m.Status(w.now).Newest)
	}
}

func TestSuccessorKeepsItsEpochWhenAllGuardsRestart(t *testing.T) {
	w := ordered(t, 3, 1, 0)
	w.nodes[0].report(true, false)
	w.run(10 * ms)
	w.nodes[0].report(true, true)
	step := w.log.newest[0]
	w.cutBetween(0, 1, 2)
	w.cutBetween(1, 2)
	for _, i := range []int{0, 2, 1} {
		w.run(150 * ms)
		w.nodes[i].boot()
	}
	clear(w.cut)
	w.run(2000 * ms)
	w.wantHolders(0, 1, 1)
	if got := w.log.newest[0]; got != step {
		t.Errorf("held at epoch %v, want %v as before", got, step)
	}
}

func TestSuccessorTakesNoStepBeforeAMajorityGrants(t *testing.T) {
	w := ordered(t, 3, 1, 0)
	w.nodes[2].boot()
	w.run(30 * ms)
	w.nodes[0].boot()
	w.run(2000 * ms)
	w.wantHolders(0, 0)
}

func TestSuccessorThatLagsComesLast(t *testing.T) {
	w := ordered(t, 3, 1, 2, 0)
	w.log.hangs = []bool{false, true, false}
	w.log.place(1, 0, 0)
	w.run(2*lagAfter + 100*ms)
	w.nodes[0].report(false, false)
	w.run(3 * ms)
	w.wantHolders(0, 2)
	w.nodes[2].report(false, false)
	w.run(3 * ms)
	w.wantHolders(0, 2, 1)
}

func TestSuccessorTakesOverWhatCannotReachItsHolder(t *testing.T) {
	for name, c := range map[string]struct {
		othersFit bool
		want      int
	}{"another node": {true, 2}, "the holder itself": {false, 1}} {
		t.Run(name, func(t *testing.T) {
			w := ordered(t, 3, 2, 1, 0)
			w.log.hangs = []bool{false, true, false}
			w.log.place(0, 1, 0)
			w.run(lagAfter / 2)
			if w.holder(0) != nil {
				t.Fatal("held before the agent has had time to prepare the host")
			}
			w.nodes[0].report(true, c.othersFit)
			w.nodes[2].report(true, c.othersFit)
			w.run(2 * lagAfter)
			w.wantHolders(0, c.want)
		})
	}
}
