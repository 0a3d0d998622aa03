package observe_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
)

// The leader lb1 fails, so lb2 takes its VIP without a quorum. After a crash, lb1 starts and knows
// nothing of that. After a freeze, it finds the move by itself, and stores it.
func TestBothNodesOfAPairListAFailoverOnce(t *testing.T) {
	for _, fault := range []string{"crash", "freeze"} {
		synctest.Test(t, func(t *testing.T) {
			c := apitest.New(t, "lb1", "lb2")
			kit.MustApply(t, c.Client(t, "lb1"), 0, kit.Shop)
			c.Place(t, "public", "lb1")
			c.Observe(t, "lb2")
			if fault == "freeze" {
				c.Observe(t, "lb1")
			}
			time.Sleep(time.Minute) // The time is virtual.

			holds := func(r *document.NodeReport) { r.VIPs = []document.HeldVIP{{Name: "public", Epoch: "9.9"}} }
			c.Nodes["lb1"].Set(func(w *apitest.World) { w.Dead = true })
			c.Nodes["lb2"].Set(func(w *apitest.World) {
				w.Dead = fault == "freeze" // lb1 must not see it.
				w.Edit = func(r *document.NodeReport) {
					holds(r)
					r.Raft.Quorum, r.Raft.Leader = false, ""
				}
			})
			time.Sleep(30 * time.Second)
			c.Place(t, "public", "lb2")
			for _, n := range c.Nodes {
				n.Set(func(w *apitest.World) { w.Dead, w.Edit = false, nil })
			}
			if fault == "crash" {
				c.Observe(t, "lb1")
			}
			time.Sleep(time.Minute)

			for _, node := range []string{"lb1", "lb2"} {
				all := eventsAfter(t, c, node, "")
				count := func(is func(document.Event) bool) int {
					return len(slices.DeleteFunc(slices.Clone(all), func(e document.Event) bool { return !is(e) }))
				}
				moves := count(func(e document.Event) bool { return e.To == "lb2" })
				crashes := count(func(e document.Event) bool { return e.What == "node lb1 is down" })
				if moves != 1 || crashes != 1 {
					t.Errorf("after a %s, %s lists %d failovers and %d failures of lb1, want one of each: %+v", fault, node, moves, crashes, all)
				}
				for i, e := range all {
					if rest := eventsAfter(t, c, node, e.ID); !slices.Equal(rest, all[i+1:]) {
						t.Errorf("after a %s, %s continues after %s with %+v", fault, node, e.ID, rest)
					}
				}
			}
		})
	}
}
