package lease

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/model"
)

// simLog is the log of a world with successors. It commits only while a majority of the disks
// answers, and a node applies it only while its own disk does.
type simLog struct {
	w       *world
	waiting []func() // proposals
	hangs   []bool   // by node, as all below
	applied []uint64
	recall  []map[string]model.Newest

	newest [simVIPs]model.Epoch // at which each VIP was added
	adds   [simVIPs][]int       // the nodes that have added it
}

func newSimLog(w *world) *simLog {
	nodes := len(w.nodes)
	return &simLog{
		w: w, hangs: make([]bool, nodes), applied: make([]uint64, nodes),
		recall: make([]map[string]model.Newest, nodes),
	}
}

// newSuccessionWorld returns nodes that are past their silence. Nothing is placed.
func newSuccessionWorld(t *testing.T, seed uint64, nodes int) *world {
	w := newWorld(t, seed, nodes)
	w.log = newSimLog(w)
	for _, n := range w.nodes {
		n.boot()
	}
	w.run(1500 * ms)
	return w
}

// propose commits change when the disks allow it, unless VIP v has another placement by then.
func (l *simLog) propose(v int, change func(p *model.Placement)) {
	w := l.w
	expect := w.placements[v].Epoch
	l.waiting = append(l.waiting, func() {
		if w.placements[v].Epoch != expect {
			return
		}
		w.index++
		change(&w.placements[v])
		w.logf("committed %+v", w.placements[v])
	})
	l.commit()
}

func (l *simLog) commit() {
	w, sound := l.w, 0
	for _, n := range w.nodes {
		if !l.hangs[n.i] && !n.down {
			sound++
		}
	}
	if sound <= len(w.nodes)/2 {
		return
	}
	for _, change := range l.waiting {
		change()
	}
	l.waiting = nil
	for _, n := range w.nodes {
		w.at(w.rng.Int64N(5*ms), func() { l.apply(n) })
	}
}

func (l *simLog) apply(n *simNode) {
	if l.applied[n.i] == l.w.index || l.hangs[n.i] || !n.alive || !n.running() || n.isolated() {
		return
	}
	copy(n.seen, l.w.placements)
	l.applied[n.i] = l.w.index
	n.tell()
	n.act()
}

// place is the placement of a leader that has heard of no step that the log lacks.
func (l *simLog) place(v, node int, drain time.Duration) {
	l.propose(v, func(p *model.Placement) {
		p.Node, p.Drain = simName(node), drain
		p.Epoch = model.Epoch{Generation: max(p.Epoch.Generation, 1), Index: l.w.index}
	})
}

// order sets the successors of VIP v.
func (l *simLog) order(v int, nodes ...int) {
	l.propose(v, func(p *model.Placement) {
		p.Successors = nil
		for _, i := range nodes {
			p.Successors = append(p.Successors, simName(i))
		}
	})
}

// record commits the steps that the guard of a leader reports.
func (l *simLog) record(leader *simNode) {
	steps := leader.m.Status(leader.now()).Newest
	for v, p := range l.w.placements {
		step, ok := steps[p.VIP]
		if by := step.Epoch.Compare(p.Epoch); ok && (by > 0 || by == 0 && step.Node < p.Node) {
			l.propose(v, func(p *model.Placement) { p.Node, p.Epoch, p.Drain = step.Node, step.Epoch, 0 })
		}
	}
}

// complete adds to a setup what the agent of n has of the log.
func (l *simLog) complete(n *simNode, s *model.Setup) {
	s.Applied, s.Steps = l.applied[n.i], l.recall[n.i]
	l.recall[n.i] = nil
}

// restarts is called before n gets a new guard. Its agent passes on the last report, if it has one.
func (l *simLog) restarts(n *simNode) {
	if n.m != nil && n.alive {
		l.recall[n.i] = maps.Clone(n.m.Status(n.now()).Newest)
		for v := range n.seen { // It knew a placement that only the others have applied.
			if n.m.vips[v].known != n.seen[v].Epoch && !n.m.vips[v].unrecorded() {
				l.newest[v] = model.Epoch{}
			}
		}
		return
	}
	clear(l.newest[:])
}

// added checks that the epoch of a VIP does not fall while the nodes remember it.
func (l *simLog) added(n *simNode, v int) {
	e := n.m.vips[v].heldEpoch
	if e.Compare(l.newest[v]) < 0 {
		l.w.violate("n%d adds v%d at epoch %v, after epoch %v", n.i, v, e, l.newest[v])
	}
	if e.Generation > l.w.placements[v].Epoch.Generation {
		l.w.seen.count("held by a step")
	}
	l.newest[v], l.adds[v] = e, append(l.adds[v], n.i)
}

// successionFaults are those of a schedule with successors.
type successionFaults struct {
	faults
	Hang, Record, Reorder, Lull int // weights, as in faults
}

func drawSuccessionFaults(seed uint64) successionFaults {
	r := rand.New(rand.NewPCG(seed, 13))
	f := successionFaults{
		faults: drawFaults(seed),
		Hang:   r.IntN(4), Record: r.IntN(3), Reorder: r.IntN(3), Lull: 1,
	}
	f.Steps = 40
	return f
}

func (f *successionFaults) kinds() map[string]func() {
	kinds := f.faults.kinds()
	kinds["hang"] = func() { f.Hang = 0 }
	kinds["record"] = func() { f.Record = 0 }
	kinds["reorder"] = func() { f.Reorder = 0 }
	return kinds
}

func playSuccession(t *testing.T, seed uint64, f successionFaults, trace bool) (broken string, seen counts, virtual time.Duration) {
	w := newSuccessionWorld(t, seed, f.Nodes)
	w.schedule, w.seen, w.trace, w.wakes = &f.faults, counts{}, trace, f.Wakes
	defer func() {
		seen, virtual = w.seen, time.Duration(w.now-worldStart)
		broken = failure(recover())
	}()
	l := w.log
	for v := range simVIPs {
		l.place(v, w.rng.IntN(f.Nodes), 0)
		l.order(v, w.rng.Perm(f.Nodes)...)
	}
	w.run(100 * ms)
	for range f.Steps {
		w.loss = f.Loss
		w.run(w.rng.Int64N(300 * ms))
		n := w.nodes[w.rng.IntN(f.Nodes)]
		w.oneOf([]act{
			{"other trouble", 12, w.mischief},
			{"disk hangs or answers", f.Hang, func() { l.hangs[n.i] = !l.hangs[n.i] }},
			{"all disks hang", min(f.Hang, 1), func() { l.hangs = slices.Repeat([]bool{true}, f.Nodes) }},
			{"steps recorded", f.Record, func() { l.record(n) }},
			{"successors reordered", f.Reorder, func() { l.order(w.rng.IntN(simVIPs), w.rng.Perm(f.Nodes)...) }},
			{"lull", f.Lull, w.lull},
		})
		l.commit()
	}
	w.settle()
	w.loseHolder()
	return "", nil, 0
}

// lull repairs the network and nothing else: disks go on hanging, and no leader acts. If a fit node
// is left, successors alone must give each VIP a holder.
func (w *world) lull() {
	w.logf("lull")
	clear(w.cut)
	w.loss, w.steady = 0, true
	defer func() { w.steady = false }()
	w.run(3500 * ms) // Nodes boot, and guards end their silence.
	if !slices.ContainsFunc(w.nodes, func(n *simNode) bool { return n.alive && n.fit }) {
		return
	}
	w.awaitHolders("in a lull")
	w.seen.count("lull checked")
}

// awaitHolders waits until each VIP has a holder, and checks that it then stays there.
func (w *world) awaitHolders(when string) {
	for v := range simVIPs {
		for end := w.now + 5000*ms; w.holder(v) == nil; w.run(10 * ms) {
			if w.now < end {
				continue
			}
			var lines []string
			for _, n := range w.nodes {
				lines = append(lines, fmt.Sprintf("n%d: %s", n.i, strings.Join(n.m.explain(n.now(), v), "; ")))
			}
			w.violate("%s no node answers for v%d\n%s", when, v, strings.Join(lines, "\n"))
		}
	}
	before := len(w.log.adds[0]) + len(w.log.adds[1])
	w.run(300 * ms)
	if len(w.log.adds[0])+len(w.log.adds[1]) != before {
		w.violate("%s the vips go on moving: %v", when, w.log.adds)
	}
}

// settle repairs everything, and checks that the log and the holders come to agree.
func (w *world) settle() {
	l := w.log
	clear(l.hangs)
	w.steady = true
	w.calm()
	l.commit()
	w.run(1500 * ms)
	for _, n := range w.nodes {
		l.record(n)
		w.run(20 * ms)
	}
	w.awaitHolders("after the trouble")
	for v := range simVIPs {
		if h := w.holder(v); h == nil || simName(h.i) != w.placements[v].Node {
			w.violate("after the trouble v%d is not held where the log has it: %+v", v, w.placements[v])
		}
	}
}

// loseHolder lets all disks hang, and ends the holder of v0 for good.
func (w *world) loseHolder() {
	w.log.hangs = slices.Repeat([]bool{true}, len(w.nodes))
	w.holder(0).down = true
	w.awaitHolders("after the loss of the holder")
}

// With successors and disks that hang, two nodes never answer for one
// address and no epoch falls. Whenever the network is calm, each address finds a holder without the
// log.
func TestSuccessionSchedules(t *testing.T) {
	steps := func(f *successionFaults) *int { return &f.Steps }
	seeded("TestSuccessionSchedules", drawSuccessionFaults, (*successionFaults).kinds, steps, playSuccession).run(t)
}
