package exchange

import (
	"strings"
	"testing"
)

// transfer moves its bytes in pieces of one scratch.
type transfer struct {
	g      *Group
	name   byte
	left   int
	streak Streak
	log    *[]byte
}

func (t *transfer) Run(uint64) {
	for ; t.left > 0; t.left -= ScratchSize {
		if t.g.Waits(t.streak) {
			t.g.Later(t, 0)
			return
		}
		t.g.Moved(&t.streak, ScratchSize, false)
		*t.log = append(*t.log, t.name)
	}
}

func TestATurnLastsSeveralIterationsButNoIterationIsLong(t *testing.T) {
	g := &Group{}
	var log []byte
	for _, name := range []byte("ab") {
		g.Later(&transfer{g, name, share + lap, bulkFrom, &log}, 0)
	}
	for len(g.bulk.waiting) > 0 {
		g.bulk.serve()
		log = append(log, ' ')
	}
	want := strings.Repeat("aaaa ", 4) + strings.Repeat("bbbb ", 4) + "aaaa bbbb "
	if string(log) != want || len(g.bulk.queued) != 0 {
		t.Errorf("got the pieces %q, want %q; %d are left", log, want, len(g.bulk.queued))
	}
}
