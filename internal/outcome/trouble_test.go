package outcome

import (
	"testing"
	"time"
)

func TestThePercentOfAnIncidentFollowsItsLatestAttempts(t *testing.T) {
	in, now := trouble{convicted: map[scope]time.Time{}}, start
	for _, failed := range []int{10, 100, 50} {
		for range 20 {
			now = now.Add(time.Second)
			in.pending = Incident{Attempts: 100, Affected: uint64(failed)}
			in.prolong(now, scope{})
		}
		if got := in.percent(); got != failed {
			t.Errorf("got %d %%, want %d %%", got, failed)
		}
	}
}
