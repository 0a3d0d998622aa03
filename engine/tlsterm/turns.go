package tlsterm

import (
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/engine/loop"
)

// cores is read before an engine changes GOMAXPROCS.
var cores = loop.Processors()

// turns lets one handshake for each core compute at a time. Without that bound, a flood of them
// takes every processor of Go's scheduler, and a loop that wakes up waits behind them.
//
// A handshake must not wait for its peer while it has a turn.
type turns struct {
	taken      chan struct{}
	unstarted  atomic.Int64 // So many handshakes have a worker, which has not run yet.
	backlogged func()       // See Handshakes.Backlogged.
}

// backlogFrom is how much work of handshakes may stand before a loop on the same processor.
const backlogFrom = 3 * time.Millisecond

// turn is one handshake's use of turns.
type turn struct {
	*turns
	since time.Time // It is set only while other handshakes wait for a processor.
}

func (t *turn) take() {
	t.taken <- struct{}{}
	t.since = time.Time{}
	if t.backlogged != nil && t.unstarted.Load() > 0 {
		t.since = time.Now()
	}
}

// leave assumes that the waiting handshakes take as long as this one. RSA takes ten times as long
// as ECDSA, so their number alone says little.
func (t *turn) leave() {
	<-t.taken
	if !t.since.IsZero() && time.Since(t.since)*time.Duration(t.unstarted.Load()) > backlogFrom {
		t.backlogged()
	}
}
