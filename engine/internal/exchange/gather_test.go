package exchange

import (
	"testing"

	"github.com/skeinlb/skein/engine/internal/message"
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
