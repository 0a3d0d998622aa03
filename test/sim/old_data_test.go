package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node"
	"github.com/skeinlb/skein/state"
)

// Data from below the floor is upgraded with a stop of all hosts. Its level rises only when all of
// them have started again, so the first host has to serve at the old level.

// stopAndInstall ends all hosts, and gives them this version.
func (w *World) stopAndInstall() {
	for _, n := range w.Nodes {
		n.powerOff()
		n.level = 0
	}
	w.Run(10 * time.Second)
}

func (w *World) awaitAutomaticLevel(n *Node) {
	w.Until("the level rises", 30*time.Second, func() bool { return n.view().Level() == node.AutomaticLevel })
}

func TestEitherHostOfAnOldPairServesWithoutTheOther(t *testing.T) {
	for i := range 2 {
		synctest.Test(t, func(t *testing.T) {
			w := empty(t, 441, before)
			w.pair = newPair(w, config.PairTiebreak, pairTies)
			defer w.Close()
			w.found(2)
			c := newClients(w)
			c.conf = tiebreak + edge
			c.start()
			w.Settled(20 * time.Second)

			w.stopAndInstall()
			first := w.Nodes[i]
			first.revive()
			serves(w, first, 8*time.Second)
			w.Run(20 * time.Second)
			serves(w, first, 0)

			w.other(first).revive()
			w.awaitAutomaticLevel(first)
			w.Settled(promisePeace)
			c.Check()
		})
	}
}

// The other host of a pair cannot know that its choice is current, because such a log has no keepers.
func TestAnOldClusterOpensItsSingleServerWhileAHostIsAbsent(t *testing.T) {
	for _, size := range []int{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			w := NewAt(t, 442, size, state.KeeperLevel-1)
			defer w.Close()
			c := newClients(w)
			c.start()
			if err := c.Apply(w.Leader(), edge+database); err != nil {
				w.Fatalf("apply: %v", err)
			}
			w.allUse("db1", 5*time.Second, w.Nodes...)
			absent := w.except(w.Leader())[0]

			w.stopAndInstall()
			for _, n := range w.except(absent) {
				n.revive()
			}
			w.allUse("db1", 10*time.Second, w.except(absent)...)
			w.database.fail("db1", true)
			w.allUse("db2", 20*time.Second, w.except(absent)...)

			absent.revive()
			w.awaitAutomaticLevel(absent)
			w.allUse("db2", 10*time.Second, w.Nodes...)
		})
	}
}
