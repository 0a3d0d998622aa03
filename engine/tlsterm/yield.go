package tlsterm

import (
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// A loop with a few requests returns the core within longYield.
	longYield = 500 * time.Microsecond

	// After a longer yield there is none for so many times its length, up to maxYieldPause.
	yieldPauseFactor = 32
	maxYieldPause    = time.Second
)

// yielder lets the loops run between the flights of handshakes. In a flood of them their threads
// never block, and a loop on the same core would wait for the end of a time slice.
//
// But the core may go to any busy thread of the host, for a whole slice, which is as long as ten
// handshakes. So yields that take long become rare. Any goroutine may use a yielder.
type yielder struct {
	pausedUntil atomic.Pointer[time.Time]
}

func (y *yielder) yield() {
	if begin := time.Now(); y.allows(begin) {
		syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0)
		y.record(begin, time.Since(begin))
	}
}

func (y *yielder) allows(now time.Time) bool {
	until := y.pausedUntil.Load()
	return until == nil || !now.Before(*until)
}

func (y *yielder) record(begin time.Time, took time.Duration) {
	if took > longYield {
		y.pausedUntil.Store(new(begin.Add(min(yieldPauseFactor*took, maxYieldPause))))
	}
}
