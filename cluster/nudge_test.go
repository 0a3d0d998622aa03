package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// Each barrier is reported by a goroutine of its own, so an older commit can be reported last.
func TestFollowersHearOfTheNewestCommitInAnyOrder(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		_, nodes := virtualThree(t, dir)
		defer ended(nodes)
		lead := leaderOf(t, nodes...)
		time.Sleep(time.Second)
		synctest.Wait()
		if err := lead.raft.Barrier(0).Error(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		last, term := lead.raft.LastIndex(), lead.raft.CurrentTerm()

		nudges := newNudges(lead.Cluster)
		nudges.committed(last, term)
		nudges.committed(last-1, term)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go nudges.run(ctx)
		synctest.Wait()
		for _, n := range nodes {
			if got := n.raft.CommitIndex(); got != last {
				t.Errorf("%s knows of commit %d, want %d", n.name, got, last)
			}
		}
	})
}
