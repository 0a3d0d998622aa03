package state

import "testing"

// Below unclaimedLevel the result must be that of 0.8.0, which may apply the same log.
func TestVIPStaysUnclaimedUntilAClaimIsRecorded(t *testing.T) {
	for level, want := range map[int]bool{unclaimedLevel - 1: false, unclaimedLevel: true} {
		v := &View{
			Index: 1, Cluster: Cluster{Level: level}, Scope: Scope{VIPs: []string{"v"}},
			Nodes: []Node{{Name: "a", Role: Balancer}, {Name: "b", Role: Balancer}},
		}
		place := func(node string) Placement {
			v.Index++
			v.place(Place{VIP: "v", Node: node, Expect: v.Placements["v"].Epoch})
			return v.Placements["v"]
		}
		stepped := v.afterStep(place("a"), "b", Epoch{5, 1}, 1)
		moved, claimed := place("b"), place("b")
		if stepped.First != want || moved.First != want || claimed.First {
			t.Errorf("level %d: got %+v, %+v and %+v", level, stepped, moved, claimed)
		}
	}
}
