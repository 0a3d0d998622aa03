package lease

import (
	"testing"

	"github.com/skeinlb/skein/internal/base/note"
	"github.com/skeinlb/skein/vip/internal/model"
)

func TestANoteArrivesInEveryFormatAndIsNotLeftInTheNextMessage(t *testing.T) {
	for format, entries := range map[byte]int{2: model.Format2VIPs, formatParts: model.MaxVIPs} {
		c := NewCodec("c", [][]byte{make([]byte, 32)})
		var got Message
		for seq, n := range []note.Note{{0: 1, note.Size - 1: 2}, {}} {
			sent := Message{format: format, seq: uint64(seq), nentries: entries, note: n}
			why := ""
			c.Datagrams(nil, &sent, func(b []byte) {
				if format == formatParts && len(b) > partMax {
					t.Errorf("a part has %d bytes", len(b))
				}
				why = c.Unpack(b, &got)
			})
			if why != "" || got.note != n {
				t.Errorf("format %d: got %q and the note %x, want %x", format, why, got.note, n)
			}
		}
	}
}
