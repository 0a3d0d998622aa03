package spread

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip"
)

// simNode is a node of a simulated cluster, in which reports are delayed at random.
type simNode struct {
	member
	name      string
	up        bool
	objection string
	flows     bool
	inbox     map[string][]vipReport
	reports   map[string]vipReport
	paths     map[string]path
	table     []string
	guesses   []string
	hold      bool
}

type simulation struct {
	r      *rand.Rand
	now    time.Time
	nodes  []*simNode
	holder *simNode
	broken map[[2]string]bool
}

func (s *simulation) boot(n *simNode) {
	*n = simNode{name: n.name, up: true, inbox: map[string][]vipReport{}, reports: map[string]vipReport{}, paths: map[string]path{}}
}

func (s *simulation) crash(n *simNode) {
	n.up, n.flows = false, false
	for _, o := range s.nodes {
		delete(o.inbox, n.name)
		delete(o.reports, n.name)
		delete(o.paths, n.name)
		if o.up {
			s.turn(o)
		}
	}
}

// turn lets a node read some reports and probes, decide, and send its report.
func (s *simulation) turn(n *simNode) {
	f := facts{self: n.name, holder: s.holder.name, objection: n.objection, drain: time.Hour, busy: n.flows}
	for _, o := range s.nodes {
		if queue := n.inbox[o.name]; len(queue) > 0 && s.r.IntN(3) == 0 {
			i := s.r.IntN(len(queue))
			n.reports[o.name], n.inbox[o.name] = queue[i], queue[i+1:]
		}
		r, reported := n.reports[o.name]
		if !reported {
			f.awaiting = f.awaiting || o.up && o != n
			continue
		}
		if _, probes := o.reports[n.name]; probes && s.r.IntN(3) == 0 {
			n.paths[o.name] = map[bool]path{false: pathWorks, true: pathBroken}[s.broken[[2]string{o.name, n.name}]]
		}
		f.peers = append(f.peers, peer{vipReport: r, name: o.name, fit: true, path: n.paths[o.name]})
	}
	n.step(s.now, &f)
	n.table, n.guesses = n.member.table(&f)
	n.hold = f.inDoubt()
	for _, o := range s.nodes {
		if o != n && o.up {
			o.inbox[n.name] = append(o.inbox[n.name], n.report(&f))
		}
	}
}

// play runs for some time. New flows go wherever the holder's table sends them.
func (s *simulation) play(steps int, check func()) {
	for range steps {
		s.now = s.now.Add(5 * time.Millisecond)
		if n := s.nodes[s.r.IntN(len(s.nodes))]; n.up {
			s.turn(n)
		}
		for _, n := range s.nodes {
			n.flows = n.flows || n.up && slices.Contains(s.holder.guesses, n.name)
		}
		check()
	}
}

func newSimulation(seed uint64, size int) *simulation {
	s := &simulation{r: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1, 0), broken: map[[2]string]bool{}}
	for i := range size {
		s.nodes = append(s.nodes, &simNode{name: fmt.Sprint("lb", i)})
		s.boot(s.nodes[i])
	}
	s.holder = s.nodes[0]
	return s
}

// lostFlow returns a node with flows that a search could miss and reset, or "".
func (s *simulation) lostFlow() string {
	for _, owner := range s.nodes {
		if owner.flows && !owner.joined {
			return owner.name + " has flows, and is no member"
		}
		for _, n := range s.nodes {
			visited := n == s.holder || n.up && slices.Contains(s.holder.table, n.name) && n.joined
			if owner.flows && n != owner && visited && !n.hold && !slices.Contains(n.table, owner.name) {
				return fmt.Sprintf("%s has flows, and the table of %s is %v", owner.name, n.name, n.table)
			}
		}
	}
	return ""
}

func seeds() uint64 {
	if os.Getenv("SKEIN_TEST_LONG") == "1" {
		return 150
	}
	return 15
}

func TestEveryFlowCanBeFoundWhileNodesComeAndGo(t *testing.T) {
	for seed := range seeds() {
		s := newSimulation(seed, 3+int(seed%4))
		check := func() {
			if lost := s.lostFlow(); lost != "" {
				t.Fatalf("seed %d: %s", seed, lost)
			}
		}
		for range 60 {
			switch n := s.nodes[s.r.IntN(len(s.nodes))]; {
			case !n.up:
				s.boot(n)
			case s.r.IntN(4) == 0 && n != s.holder:
				s.crash(n)
			case s.r.IntN(3) == 0 && n.accepting:
				s.holder = n
			case n.objection != "" && s.r.IntN(2) == 0:
				n.flows = false
			default:
				n.objection = []string{"", "it is drained"}[s.r.IntN(2)]
			}
			s.play([]int{3, 30, 800}[s.r.IntN(3)], check)
		}
		for _, n := range s.nodes {
			if n.objection = ""; !n.up {
				s.boot(n)
			}
		}
		s.play(1500, check)
		if len(s.holder.guesses) != len(s.nodes) {
			t.Fatalf("seed %d: in the end only %v take new flows", seed, s.holder.guesses)
		}
	}
}

func TestNodesThatServeTogetherReachEachOther(t *testing.T) {
	for seed := range seeds() {
		s := newSimulation(seed, 5)
		s.play(int(seed%2)*1000, func() {})
		for range 1 + seed%4 {
			s.broken[[2]string{s.nodes[s.r.IntN(5)].name, s.nodes[s.r.IntN(5)].name}] = true
		}
		s.play(3000, func() {})
		settled := s.holder.guesses
		s.play(1500, func() {
			if !slices.Equal(s.holder.guesses, settled) {
				t.Fatalf("seed %d: %v served, and now %v do", seed, settled, s.holder.guesses)
			}
		})
		for _, a := range settled {
			for _, b := range settled {
				if a != b && s.broken[[2]string{a, b}] || settled[0] != s.holder.name {
					t.Fatalf("seed %d: %v serve, and these paths are broken: %v", seed, settled, s.broken)
				}
			}
		}
	}
}

func TestADrainEndsWithTheLastFlowOrWithItsTime(t *testing.T) {
	for busy, want := range map[bool]time.Duration{false: minDrain, true: time.Minute + resetTime} {
		m, f := member{joined: true, accepting: true}, facts{self: "lb2", holder: "lb1", objection: "it is drained", drain: time.Minute, busy: busy}
		var took time.Duration
		for m.step(time.Unix(1, 0), &f); m.joined && took < time.Hour; m.step(time.Unix(1, 0).Add(took), &f) {
			took += time.Second
		}
		if took != want {
			t.Errorf("with flows %v: the node left after %v, want %v", busy, took, want)
		}
	}
}

func TestAPeerIsDeadOnlyIfItsReportsStopToo(t *testing.T) {
	guard := vip.State{Peers: map[string]vip.PeerState{"lb2": {ConfirmedDead: true}}}
	start := time.Unix(1, 0)
	var l liveness
	reported := start.Add(-time.Millisecond)
	for now := start; now.Before(start.Add(time.Minute)); now = now.Add(10 * time.Millisecond) {
		if now.Sub(reported) >= beat && now.Sub(start) < 10*time.Second {
			reported = now
		}
		l.step(now, guard, "lb2", reported, time.Minute)
		if dead, want := !reported.After(l.dead), now.Sub(reported) >= 2*beat+deadAfter; dead != want {
			t.Fatalf("%v after the last report: dead %v, want %v", now.Sub(reported), dead, want)
		}
	}
}

func TestAPathIsBrokenOnlyWhenProbesAreSentAndLost(t *testing.T) {
	var test pathTest
	test.step(1, []uint64{1, 1})
	for range 100 {
		test.step(1, []uint64{1, 1})
	}
	if test.result != pathWorks {
		t.Fatal("the path of a peer that stalls is broken")
	}
	for round := range uint64(maxMisses + 1) {
		test.step(2+round, []uint64{2 + round, 1})
	}
	if test.result != pathBroken {
		t.Fatal("a path that loses one kind of probe works")
	}
}

func TestAPeerThatWasCutOffIsUsedWhenItKnowsTheOthersAgain(t *testing.T) {
	start := time.Unix(1, 0)
	f := facts{self: "lb1", holder: "lb1", peers: []peer{{name: "lb3", vipReport: vipReport{Member: true}}}}
	test := pathTest{returned: start}
	for _, step := range []struct {
		after time.Duration
		table []string
		want  bool
	}{{0, []string{"lb1", "lb3"}, false}, {settleTime, []string{"lb1"}, false}, {settleTime, []string{"lb1", "lb3"}, true}, {time.Minute, nil, true}} {
		p := peer{name: "lb2", vipReport: vipReport{Member: true, Table: step.table}}
		if got := test.admit(start.Add(step.after), p, &f); got != step.want {
			t.Fatalf("after %v, with the table %v: admitted %v, want %v", step.after, step.table, got, step.want)
		}
	}
}

func TestOnlyAPeerThatMayBePausedGetsTheGracePeriod(t *testing.T) {
	const grace = 3 * time.Second
	for name, c := range map[string]struct {
		peer vip.PeerState
		want time.Duration
	}{
		"silent":  {vip.PeerState{AgentAlive: true, ConfirmedDead: true}, grace},
		"stopped": {vip.PeerState{Alive: true, Stalled: true}, grace},
		"exited":  {vip.PeerState{Alive: true}, deadAfter},
	} {
		var l liveness
		guard, start := vip.State{Peers: map[string]vip.PeerState{"lb2": c.peer}}, time.Unix(1, 0)
		if got := l.step(start, guard, "lb2", start, grace).Sub(start); got != c.want {
			t.Errorf("%s: given up after %v, want %v", name, got, c.want)
		}
	}
}
