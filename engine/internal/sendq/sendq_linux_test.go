package sendq

import (
	"testing"
	"time"
)

func TestTheLimitFollowsTheRate(t *testing.T) {
	const rtt = 80 * time.Millisecond
	for mbit, want := range map[int64]int{1: least, 5: least, 20: 32 << 10, 100: 128 << 10, 1000: most} {
		if got := limitFor(mbit*125*rtt.Milliseconds(), rtt); got != want {
			t.Errorf("at %d Mbit/s: %d bytes, want %d", mbit, got, want)
		}
	}
	if got := limitFor(14_000, 0); got != most {
		t.Errorf("without a round trip: %d bytes, want %d", got, most)
	}
}
