package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// Each node changes its summary twice within a moment. The repetitions of the first one delay
// neither the second one nor the reading of the others'. The time is virtual.
func TestASummaryArrivesWithTheNextRoundOfGossip(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		_, nodes := virtualThree(t, dir)
		defer ended(nodes)
		var slow int
		const rounds = 20
		for round := range rounds {
			time.Sleep(3010 * time.Millisecond)
			last := fmt.Sprint("round ", round)
			for _, text := range []string{"meanwhile", last} {
				for _, n := range nodes {
					if err := n.SetMeta([]byte(text)); err != nil {
						t.Fatal(err)
					}
				}
				synctest.Wait()
			}
			time.Sleep(250 * time.Millisecond)
			if string(memberOf(nodes[0].Members().Get(), nodes[1].name).Meta) != last {
				slow++
			}
		}
		// Memberlist draws the receivers of a round at random, and can miss one.
		if slow > rounds/4 {
			t.Errorf("%d of %d summaries took more than one round", slow, rounds)
		}
	})
}
