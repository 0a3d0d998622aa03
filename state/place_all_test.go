package state

import "testing"

// Of three decisions one is stale. The others are carried out, and the view before stays as it was.
func TestPlacementsOfABatchAreJudgedOneByOne(t *testing.T) {
	before := &View{
		Cluster: Cluster{Generation: 1, Level: placeAllLevel}, Index: 9, Scope: Scope{VIPs: []string{"a", "b", "c"}},
		Nodes:      []Node{{Name: "lb1", Role: Balancer}, {Name: "lb2", Role: Balancer}},
		Placements: map[string]Placement{"a": {VIP: "a", Node: "lb1", Epoch: Epoch{1, 5}}},
	}
	ds := []Decision{{VIP: "a", Node: "lb2"}, {VIP: "b", Node: "lb2"}, {VIP: "c", Node: "lb1"}}
	batches := before.Batches(ds)
	if len(batches) != 1 {
		t.Fatalf("%d commands, want one", len(batches))
	}
	v := *before
	r := v.placeAll(batches[0].Command.(PlaceAll))
	if got := v.Placements["a"].Node + v.Placements["b"].Node + v.Placements["c"].Node; r.Code != OK || got != "lb1lb2lb1" || len(before.Placements) != 1 {
		t.Errorf("%+v: placed %v, and before %v", r, v.Placements, before.Placements)
	}
	if r := v.placeAll(batches[0].Command.(PlaceAll)); r.Code != StaleEpoch {
		t.Errorf("once more: %+v, want a stale epoch", r)
	}
	if before.Cluster.Level--; len(before.Batches(ds)) != len(ds) {
		t.Error("a cluster with older nodes gets a command that they do not know")
	}
}
