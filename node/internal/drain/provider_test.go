package drain

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

func TestTheDrainBeginsWhenTheProviderHasMovedTheAddress(t *testing.T) {
	view := &state.View{Config: oneVIP(t)}
	view.Config.VIP("v").Provider = &config.Provider{Kind: "script"}
	var drains providerDrains
	for _, step := range []struct {
		what               string
		move               uint64
		receives           bool
		parked, left, want time.Duration // in seconds
	}{
		{"the guard lacks the placement", 1, false, 0, 10, 10},
		{"a drain of 5 s, and the provider is late", 1, true, 20, 75, 75},
		{"the address has moved", 1, false, 21, 74, 5},
		{"the drain runs", 1, false, 24, 71, 2},
		{"the drain is over", 1, false, 27, 68, 0},
		{"the next move has its own time", 2, false, 30, 65, 5},
		{"a drain of 1 s lets the last requests end", 3, false, 2, 89, 3},
		{"the guard's time is the limit", 4, false, 93, 2, 2},
	} {
		p := vip.Parking{Epoch: vip.Epoch{Index: step.move}, Planned: true, For: step.parked * time.Second, Left: step.left * time.Second}
		guard := vip.State{Parked: map[string]vip.Parking{"v": p, "other": p}}
		got := drains.adjust(view, guard, func(string) bool { return step.receives }).Parked
		if want := step.want * time.Second; got["v"].Left != want {
			t.Errorf("%s: got %v left, want %v", step.what, got["v"].Left, want)
		}
		if got["other"] != p || guard.Parked["v"] != p {
			t.Errorf("%s: another VIP or the guard's own state has changed", step.what)
		}
	}
}
