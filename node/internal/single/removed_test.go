package single

import (
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/state"
)

func TestAChoiceAwaitsTheLeaseOfARemovedBalancer(t *testing.T) {
	var r removals
	start := time.Now()
	r.leased(start, []state.Node{{Name: "lb1", Role: state.Balancer}, {Name: "w", Role: state.Witness}})
	for _, step := range []struct {
		after time.Duration
		want  []string
	}{{0, []string{"lb1"}}, {lease, []string{"lb1"}}, {lease + margin, nil}} {
		c := cluster{removed: r.leased(start.Add(step.after), nil)}
		if got := c.awaited("db", state.Epoch{}); !slices.Equal(got, step.want) {
			t.Errorf("after %v: got %v, want %v", step.after, got, step.want)
		}
	}
}
