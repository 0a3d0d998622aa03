package cluster

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// The leader dies without a word. The others elect, and take proposals again; nothing that was acknowledged is lost.
func TestClusterGoesOnWithoutItsLeader(t *testing.T) {
	w := newWorld(t)
	a, b, c := w.three()
	lead := leaderOf(t, a, b, c)
	var rest []*node
	for _, n := range []*node{a, b, c} {
		if n != lead {
			rest = append(rest, n)
		}
	}
	rest[0].tick(500)
	lead.kill()
	next := leaderOf(t, rest...)
	for _, n := range rest {
		n.applied(n.tick(250))
	}
	if got, want := next.machine.LogTime(), uint64(1000); got != want {
		t.Errorf("log time %d, want %d", got, want)
	}
	lead.start()
	index := lead.tick(1)
	lead.applied(index)
	if got := lead.machine.LogTime(); got != 1001 {
		t.Errorf("the former leader is back with log time %d, want 1001", got)
	}
}

// A follower that knows better than raft's timers starts an election and leads long before they would have run out, although the
// old leader is alive; then leadership is handed on as asked.
func TestElectAndTransferMoveLeadership(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		_, nodes := virtualThree(t, dir)
		defer ended(nodes)
		lead := leaderOf(t, nodes...)
		if err := lead.Elect(); err != nil {
			t.Errorf("elect on the leader: %v", err)
		}
		next := nodes[1]
		if lead == next {
			next = nodes[2]
		}
		term := lead.Leadership().Get().Term
		if err := next.Elect(); err != nil {
			t.Fatal(err)
		}
		l := wait(t, next.name+" leads", next.Leadership(), func(l Leadership) bool { return l.Self && l.Barrier })
		if l.Term != term+1 {
			t.Errorf("it took elections up to term %d, was %d", l.Term, term)
		}
		if err := next.Transfer(lead.name); err != nil {
			t.Fatal(err)
		}
		wait(t, lead.name+" leads again", lead.Leadership(), func(l Leadership) bool { return l.Self && l.Barrier })
		if err := next.Transfer(""); !errors.Is(err, ErrNotLeader) {
			t.Errorf("transfer on a follower: %v", err)
		}
		wait(t, "the follower knows", next.Leadership(), func(l Leadership) bool { return l.Leader == lead.name })
		if err := lead.Transfer("nobody"); err == nil {
			t.Error("leadership was handed to nobody")
		}
	})
}

// A new leader that has applied its whole log is ready without writing an entry.
func TestALeaderThatMissesNothingWritesNoBarrier(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a, b, c := w.three()
		lead := leaderOf(t, a, b, c)
		next := b
		if lead == b {
			next = c
		}
		index := lead.tick(5)
		next.applied(index)
		if err := next.Elect(); err != nil {
			t.Fatal(err)
		}
		l := wait(t, next.name+" leads", next.Leadership(), func(l Leadership) bool { return l.Self && l.Barrier })
		next.tick(5)
		last, _ := next.store.LastIndex()
		for i := index + 1; i <= last; i++ {
			var e raft.Log
			if err := next.store.GetLog(i, &e); err == nil && e.Term == l.Term && e.Type == raft.LogBarrier {
				t.Errorf("entry %d is a barrier", i)
			}
		}
		// One that has an entry which it has not carried out does not say so.
		applied := next.fsm.applied.Swap(index - 1)
		if next.caughtUp() {
			t.Errorf("it takes itself for caught up at %d, with a command at %d", index-1, index)
		}
		next.fsm.applied.Store(applied)
	})
}

// Peers keep querying a leader while it leaves the log. virtual fails if a query never returns.
func TestQuestionsEndWhenALeaderLeavesTheLog(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		a, b, c := w.three()
		lead := leaderOf(t, a, b, c)
		lead.tick(1)

		var all sync.WaitGroup
		for range 8 {
			all.Go(func() {
				for range 2000 {
					lead.verifyLeader()
					if !lead.Leadership().Get().Self {
						return
					}
				}
			})
		}
		lead.Supersede("another", 2)
		done := make(chan struct{})
		go func() { all.Wait(); close(done) }()
		select {
		case <-done:
		case <-soon(t).Done():
			t.Fatal("some were never answered")
		}
	})
}
