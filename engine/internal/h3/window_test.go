package h3

import (
	"testing"
	"time"
)

func TestAnUploadPaysForItsWindowOrPauses(t *testing.T) {
	const rtt, piece, body = 100 * time.Millisecond, 16 << 10, 32 << 20
	for _, c := range []struct {
		name          string
		perTrip, room int
		size          int
		pauses        bool
	}{
		{"slow", 32 << 10, maxGrowth, freeWindow, false},
		{"medium", 200 << 10, maxGrowth, 1 << 20, false},
		{"fast", 4 << 20, maxGrowth, lastWindow, false},
		{"fast, with little memory", 4 << 20, 1 << 20, 1 << 20, true},
	} {
		now := time.Now()
		w, charged, paused := uploadWindow{size: freeWindow, limit: lastWindow, since: now}, 0, false
		for range body / piece {
			now = now.Add(rtt * piece / time.Duration(c.perTrip))
			if w.count(piece) {
				growth, pause := w.endEpoch(now, rtt, c.room-charged)
				now, charged, paused = now.Add(pause), charged+growth, paused || pause > 0
			}
		}
		if w.size != c.size || charged != c.size-freeWindow || paused != c.pauses {
			t.Errorf("%s: a window of %d, %d charged, paused: %v; want %d, %v", c.name, w.size, charged, paused, c.size, c.pauses)
		}
		if got := largestWindow(c.room); got < c.size || got-freeWindow > c.room {
			t.Errorf("%s: a new connection may reach %d", c.name, got)
		}
	}
}
