package rollout

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

// An apply waits for the addresses that it has brought or changed, and for no other: one that
// nobody holds for long is no news of it.
func TestApplyWaitsForTheAddressesThatItChanges(t *testing.T) {
	changed := ChangedVIPs([]document.Change{
		{Kind: "add", Object: `vip "public"`}, {Kind: "change", Object: `vip "inside"`}, {Kind: "remove", Object: `vip "old"`}, {Kind: "add", Object: `backend "vip"`},
	})
	if want := []string{"public", "inside"}; !slices.Equal(changed, want) {
		t.Fatalf("changed: %v, want %v", changed, want)
	}
	s := &document.Status{VIPs: []document.VIPStatus{
		{Name: "public", Placed: "lb1", Holder: "lb1"}, {Name: "inside", Placed: "lb2", Holder: "lb1"}, {Name: "other"},
	}}
	if open := unheld(s, changed); len(open) != 1 || open[0].Name != "inside" {
		t.Errorf("not held: %+v, want inside, which is still on its way", open)
	}
}
