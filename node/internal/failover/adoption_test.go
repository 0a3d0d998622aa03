package failover

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Only a pair at an old level needs adoptions, so the schedules of whole hosts never reach them.
func TestTheLogAdoptsWhatAGuardHasTaken(t *testing.T) {
	placed := state.Epoch{Generation: 1, Index: 5}
	v := &state.View{
		Nodes:      []state.Node{{Name: "lb1", Role: state.Balancer}, {Name: "lb2", Role: state.Balancer}},
		Placements: map[string]state.Placement{"public": {VIP: "public", Node: "lb1", Epoch: placed}},
	}
	for _, c := range []struct {
		name, node string
		epoch      state.Epoch
		adopted    bool
	}{
		{"a newer epoch", "lb2", state.Epoch{Generation: 2, Index: 5}, true},
		{"the same epoch on the other node", "lb2", placed, true},
		{"the placement itself", "lb1", placed, false},
		{"an older epoch", "lb2", state.Epoch{Generation: 1, Index: 4}, false},
		{"a node that is no member", "lb3", state.Epoch{Generation: 2, Index: 5}, false},
	} {
		guard := vip.State{Newest: map[string]vip.Newest{"public": {Node: c.node, Epoch: vip.Epoch(c.epoch)}}}
		var want []state.Adopt
		if c.adopted {
			want = []state.Adopt{{VIP: "public", Node: c.node, Epoch: c.epoch, Expect: placed}}
		}
		if got := adoptions(v, guard); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", c.name, got, want)
		}
	}
}
