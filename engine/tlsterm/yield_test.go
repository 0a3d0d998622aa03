package tlsterm

import (
	"testing"
	"time"
)

// Each flight takes 200 us of work, and each yield gives the core away for some time.
func TestHandshakesLoseLittleTimeToOtherPrograms(t *testing.T) {
	const flights = 10_000
	for took, want := range map[time.Duration]int{50 * time.Microsecond: flights, 3 * time.Millisecond: 22} {
		var y yielder
		now, yields := time.Now(), 0
		for range flights {
			now = now.Add(200 * time.Microsecond)
			if y.allows(now) {
				y.record(now, took)
				now = now.Add(took)
				yields++
			}
		}
		if yields != want {
			t.Errorf("%d yields of %v, want %d", yields, took, want)
		}
	}
}
