package sim

import (
	"os"
	"slices"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// hostState is what a schedule knows about a host.
type hostState struct {
	engine *sessionEngine // of the newest agent
	guard  *watchedGuard  // the same

	removed  bool // The operator has begun to remove it.
	stopping bool

	backup       string // a copy of its directory, or ""
	backupVoters int
	lostUpTo     uint64 // Its disk has lost entries up to this index, or 0 if it has them again.

	ran      uint64    // the revision that it runs
	ranSince time.Time // since when it has been able to store that
	stored   uint64    // Its disk has had the time to record this revision as committed.
	floor    uint64    // It must never run a revision before this one.

	troubled  time.Time // when it last had a fault of its own
	unplugged time.Time // when its interface was last down
	isolated  time.Time // when its heartbeats last failed to reach some voters that count
	inQuorum  time.Time // when it last exchanged heartbeats with a majority
	leaseless time.Time // when it last had been without one for longer than single must bear
}

// watchedGuard records what an agent has told its guard.
type watchedGuard struct {
	*vip.VirtualAgent
	setup atomic.Pointer[vip.Setup]
}

func (g *watchedGuard) Update(s vip.Setup) error {
	g.setup.Store(&s)
	return g.VirtualAgent.Update(s)
}

// Drained drops the report for the address of the sessions. Without a kernel, the agent counts no
// connections. So that address stays parked for as long as the guard permits.
func (g *watchedGuard) Drained(name string, at vip.Epoch) {
	if name != "public" {
		g.VirtualAgent.Drained(name, at)
	}
}

// voters returns the voters that the guard knows.
func (g *watchedGuard) voters() (names []string) {
	s := g.setup.Load()
	if s == nil {
		return nil
	}
	if s.SelfVoter {
		names = append(names, s.Self)
	}
	for _, p := range s.Peers {
		if p.Voter {
			names = append(names, p.Name)
		}
	}
	return names
}

// equip gives an agent that starts the edges which the demands look at.
func (s *schedule) equip(n *Node, o *node.Options) {
	if s.hosts[n] == nil {
		s.hosts[n] = &hostState{floor: s.c.newest()}
	}
	h := s.hosts[n]
	h.guard, h.troubled = &watchedGuard{VirtualAgent: n.agent}, time.Now()
	// The write of a killed agent ends at once, so that Raft answers its open questions and ends.
	proc := n.proc
	o.Disk = func() error { return n.disk.syncUnless(proc.isDead) }
	o.Scripts = s.sessions.check
	plain := o.Engine
	o.Guard, o.Engine = h.guard, func(m *state.Machine) node.Engine {
		h.engine = s.sessions.engine(n, plain(m).(*engine))
		return h.engine
	}
}

// members are the hosts that have started once, and are not being removed.
func (s *schedule) members() []*Node {
	return slices.DeleteFunc(slices.Clone(s.w.Nodes), func(n *Node) bool { return s.hosts[n] == nil || s.hosts[n].removed })
}

// runs reports whether a node's agent runs, and is not on its way out.
func (s *schedule) runs(n *Node) bool {
	return n.up && n.agent != nil && !n.paused && !n.hung && !s.hosts[n].stopping
}

// healthy reports whether a node runs, and has a log that it can write to, however slowly.
func (s *schedule) healthy(n *Node) bool {
	return s.runs(n) && !n.disk.failed() && !n.disk.hanging() && s.hosts[n].lostUpTo == 0 && n.view().Founded()
}

func (s *schedule) connected(a, b *Node, by cut) bool {
	net := s.w.net
	net.mu.Lock()
	defer net.mu.Unlock()
	return a == b || net.open(a.addr.Addr(), b.addr.Addr(), by) && net.open(b.addr.Addr(), a.addr.Addr(), by)
}

// clique reports whether all of the nodes are healthy, and reach each other.
func (s *schedule) clique(nodes []*Node) bool {
	for i, n := range nodes {
		if !s.healthy(n) || slices.ContainsFunc(nodes[:i], func(o *Node) bool { return !s.connected(n, o, cutAll) }) {
			return false
		}
	}
	return true
}

// votersSettled reports whether no member is coming, going or without its log.
func (s *schedule) votersSettled() bool {
	members := s.members()
	want := len(members)
	if want < 3 {
		want = 1
	}
	return !s.operator.busy && !slices.ContainsFunc(members, func(n *Node) bool {
		return len(s.hosts[n].guard.voters()) != want || s.hosts[n].lostUpTo != 0
	})
}

// whole reports whether the cluster has no fault at all.
func (s *schedule) whole() bool { return s.votersSettled() && s.clique(s.members()) }

// newest returns the member that has applied most.
func (s *schedule) newest() *Node {
	return slices.MaxFunc(s.members(), func(a, b *Node) int { return int(a.view().Index) - int(b.view().Index) })
}

func (s *schedule) copyOf(dir string) string {
	synctest.Wait() // No file is half written.
	to := s.w.tb.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		s.w.Fatalf("copy a disk: %v", err)
	}
	return to
}

func (s *schedule) backUp(n *Node) {
	h := s.hosts[n]
	h.backup, h.backupVoters = s.copyOf(n.dir), len(h.guard.voters())
}

// crash calls end, which kills the agent. Its goroutines still close their files in good order, so
// the next agent gets a copy of the disk from the moment before.
func (s *schedule) crash(n *Node, end func()) {
	if n.agent != nil {
		ended := n.ended
		n.dir, n.ended = s.copyOf(n.dir), nil
		s.w.killed = append(s.w.killed, ended)
	}
	s.hosts[n].stopping = false
	end()
}

// start starts what is missing of a member's host and agent.
func (s *schedule) start(n *Node) {
	if h := s.hosts[n]; !h.removed && n.agent == nil {
		n.revive()
	}
}

// stop ends an agent in good order, and calls then when it has ended.
func (s *schedule) stop(n *Node, then func()) {
	s.w.Logf("%s agent told to stop", n.Name)
	h, agent, ended := s.hosts[n], n.agent, n.ended
	h.stopping = true
	n.cancel()
	s.when(func() bool { return isClosed(ended) }, func() {
		if n.agent == agent {
			s.crash(n, n.killAgent)
		}
		then()
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
