package h3

import (
	"testing"

	"github.com/quic-go/quic-go"
)

func TestAnEarlyUpdateOverridesTheHeader(t *testing.T) {
	c := conn{limits: Limits{Requests: 10}}
	for id := range quic.StreamID(100) {
		c.updatePriority(4*id, priority{1, true})
	}
	if len(c.early) > 10 {
		t.Errorf("%d updates are kept for 10 streams", len(c.early))
	}
	for id, want := range map[quic.StreamID]priority{396: {1, true}, 400: {5, false}} {
		if got := c.firstPriority(id, []byte("u=5")); got != want {
			t.Errorf("stream %d has %v, want %v", id, got, want)
		}
	}
}
