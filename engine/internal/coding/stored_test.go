package coding

import (
	"bytes"
	"io"
	"testing"

	"github.com/skeinlb/skein/engine/internal/coding/codingtest"
)

func TestABodyStaysWholeWhenItsEncoderIsReclaimed(t *testing.T) {
	const noEncoder = -1
	text := bytes.Repeat([]byte("a line of a long report\n"), 20_000)
	var p Pool
	for _, c := range []Coding{Gzip, Zstd, Brotli} {
		for _, before := range []int{1, 0, 200_000, noEncoder} {
			for _, after := range []int{0, 1, storedBlock, 200_000} {
				var e *Encoder
				sent := max(0, before)
				if before != noEncoder {
					e = p.Get(c)
					e.Encode(text[:sent])
					e.Flush()
				}
				e = p.Reclaim(c, e)
				e.Encode(text[sent:][:after])
				e.Finish()
				var got []byte
				r, err := codingtest.NewReader(string(c.Name()), bytes.NewReader(e.Out))
				if err == nil {
					got, err = io.ReadAll(r)
				}
				if err != nil || !bytes.Equal(got, text[:sent+after]) {
					t.Errorf("%s, %d and %d bytes: got %d, %v", c.Name(), before, after, len(got), err)
				}
			}
		}
	}
}

// A client reads a stream up to the last flush, and must not need a byte beyond it.
func TestAFlushOfAReclaimedEncoderReachesTheClient(t *testing.T) {
	for _, c := range []Coding{Gzip, Zstd, Brotli} {
		e := new(Pool).Reclaim(c, nil)
		e.Encode([]byte("event"))
		e.Flush()
		waits := readFunc(func([]byte) (int, error) {
			t.Errorf("%s: the decoder waits for more", c.Name())
			return 0, io.EOF
		})
		r, err := codingtest.NewReader(string(c.Name()), io.MultiReader(bytes.NewReader(e.Out), waits))
		got := make([]byte, len("event"))
		if err == nil {
			_, err = io.ReadFull(r, got)
		}
		if err != nil || string(got) != "event" {
			t.Errorf("%s: got %q, %v", c.Name(), got, err)
		}
	}
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }
