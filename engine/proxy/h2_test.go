package proxy

import (
	"bytes"
	"testing"

	"github.com/skeinlb/skein/engine/internal/exchange"
)

// The sender keeps its window full, so the buffer never becomes empty.
func TestTheBufferOfASlowStreamDoesNotGrowWithItsBody(t *testing.T) {
	w := &Worker{bufs: new(exchange.Buffers)}
	piece := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, linkWindow/8) }
	var b intakeBuffer
	for i := range 500 {
		if b.add(w, piece(i), false); i >= 7 && !bytes.Equal(b.next(linkWindow/8).Data, piece(i-7)) {
			t.Fatalf("piece %d has changed", i-7)
		}
		b.spent(w)
	}
	if cap(b.in) > 3*linkWindow {
		t.Errorf("%d bytes for a window of %d", cap(b.in), linkWindow)
	}
}

func TestGoAwayFramesAreSpreadInTime(t *testing.T) {
	const now = 1e9
	var w Worker
	if at := w.goAwayTime(now); at != now {
		t.Errorf("the first client waits %d ns", at-now)
	}
	var tenths [11]int
	for range 5000 {
		tenths[(w.goAwayTime(now)-now)*10/goAwaySpread]++
	}
	for _, n := range tenths[:10] {
		if n < 300 || n > 700 {
			t.Fatalf("clients in each tenth of the time: %v", tenths)
		}
	}
}
