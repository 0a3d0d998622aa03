package healthcheck

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDowntimeAddsUpEndedOutagesAndTheCurrentOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m member
		for i, want := range []time.Duration{0, 1, 1, 2, 2} {
			m.standing.up = i%2 == 0
			m.settle()
			time.Sleep(time.Minute)
			if got := m.verdict.Downtime(time.Now()); got != want*time.Minute {
				t.Errorf("after %d minutes: got %v, want %v", i+1, got, want*time.Minute)
			}
		}
	})
}
