package exchange

import (
	"testing"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

func TestAnUploadIsCopiedLittleAndReservesOnlyByWhatHasCome(t *testing.T) {
	const length, piece = 10 << 20, 16 << 10
	for framing, most := range map[message.Body]int{message.Known: length * 14 / 10, message.Unknown: length * 4} {
		b := requestBody{x: &Exchange{g: &Group{Bounds: defaultBounds()}}, framing: framing, announced: length}
		allocated := 0
		for b.uploaded = piece; b.uploaded <= length; b.uploaded += piece {
			before := cap(b.text)
			b.reserve(int(b.uploaded))
			b.text = b.text[:b.uploaded]
			if cap(b.text) != before {
				allocated += cap(b.text)
			}
			if cap(b.text) > min(max(LargeBuffer, 4*len(b.text)), 16<<20) {
				t.Fatalf("%d bytes have a buffer of %d", len(b.text), cap(b.text))
			}
		}
		if allocated > most {
			t.Errorf("framing %v: %d bytes were allocated, want at most %d", framing, allocated, most)
		}
	}
}

// deadConnection is an idle one that its server has closed.
type deadConnection struct{ Server }

func (deadConnection) Begin(*Exchange, []byte, bool) bool { return false }

func TestAnUploadIsNotHandedOnAfterItsConnectionTurnsOutDead(t *testing.T) {
	x := &Exchange{g: &Group{Loop: new(loop.Loop)}}
	x.Attempt.x, x.Attempt.backend, x.rec.server = x, &plan.Backend{}, new(plan.Stats).Loop(0)
	x.Body = requestBody{x: x, gathered: true, complete: true, framing: message.Unknown}
	if x.Attempt.sendOver(deadConnection{}, nil, []byte("POST / HTTP/1.1\r\n\r\nx"), true) || x.Body.handing() {
		t.Error("the next wake-up would write to no server")
	}
}
