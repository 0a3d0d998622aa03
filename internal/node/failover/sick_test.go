package failover

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

func TestOnlyTheVIPsOfASickHostDrainBriefly(t *testing.T) {
	sick := []document.SickHost{{Node: "lb1", VIPs: []string{"a"}}, {Node: "lb2", VIPs: []string{"a"}, Suspected: true}}
	for _, c := range []struct {
		node, vip      string
		ofChecks, want time.Duration
	}{
		{"lb1", "a", 0, 5 * time.Second},
		{"lb1", "a", time.Minute, time.Minute},
		{"lb1", "b", 0, 0},
		{"lb2", "a", 0, 0},
		{"lb3", "a", time.Second, time.Second},
	} {
		if got := drainLimit(sick, c.node, c.vip, c.ofChecks); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
