// Package suspicion combines the two signs that a server has failed before its health check takes
// it down: traffic that gets no response, and an early check that fails or is overdue. Lag
// compares servers that pass their checks.
//
// Traffic alone only asks for that check, so no client can make a server suspect. Nothing here
// allocates, blocks or sets a timer. Times are nanoseconds of the clock that all loops share.
package suspicion

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"
)

const (
	// stallTime is how long a server may respond to nothing until a further request asks for a check.
	stallTime = int64(100 * time.Millisecond)

	// A connection attempt is slow after slowFactor times the usual duration, and at least stallTime.
	slowFactor = 3

	// grain is the precision of the times. It bounds how often the loops write this shared state.
	grain = int64(10 * time.Millisecond)
)

// Check is the result of the early check: Passed, Failed, or OverdueSince.
//
// It is the time from which a response proves the check wrong. So a server that is slow but
// completes requests is not suspect, while nothing outweighs a check that has failed.
type Check int64

const (
	Passed Check = 0
	Failed Check = math.MaxInt64
)

// OverdueSince is the result of a check that began at that time, and has got no response.
func OverdueSince(began int64) Check { return Check(max(began, 1)) }

// State is that of one server, for all loops. The zero value is not suspect.
type State struct {
	lastResponse atomic.Int64
	waitingSince atomic.Int64 // The first request after the last response; 0 means none.
	check        atomic.Int64 // A Check.

	dialingSince atomic.Int64 // The first connection attempt after the last sign of life, or 0.
	usualConnect atomic.Int64 // The moving average of the time that connecting takes.

	Lag Lag
}

// Sent notes a new request, and reports whether the server has stalled.
func (s *State) Sent(now int64) (stalled bool) {
	if s.waitingSince.Load() == 0 && now-s.lastResponse.Load() >= grain {
		s.waitingSince.Store(now)
	}
	return s.Stalled(now)
}

// Stalled reports whether a request has waited for a while, and none has got a response since.
func (s *State) Stalled(now int64) bool {
	since := s.waitingSince.Load()
	return since != 0 && now-since >= stallTime
}

// Dialed notes a connection attempt.
func (s *State) Dialed(now int64) {
	if s.dialingSince.Load() == 0 && now-s.lastResponse.Load() >= grain {
		s.dialingSince.Store(now)
	}
}

// Connected notes that one has succeeded.
func (s *State) Connected(took int64) {
	if s.dialingSince.Load() != 0 {
		s.dialingSince.Store(0)
		usual := cmp.Or(s.usualConnect.Load(), took)
		s.usualConnect.Store(usual + (took-usual)/8)
	}
}

// ConnectsSlowly reports whether a connection attempt takes far longer than usual, and the server
// has shown no sign of life since. Unlike Stalled, that does not depend on how slow its pages are.
func (s *State) ConnectsSlowly(now int64) bool {
	since := s.dialingSince.Load()
	return since != 0 && now-since >= max(stallTime, slowFactor*s.usualConnect.Load())
}

// Responded notes the head of a response, a session's connection, or a flow's first reply.
func (s *State) Responded(now int64) {
	if s.waitingSince.Load() != 0 || now-s.lastResponse.Load() >= grain {
		s.lastResponse.Store(now)
		s.waitingSince.Store(0)
		s.dialingSince.Store(0)
	}
}

// HasResponded reports whether the server has ever responded.
func (s *State) HasResponded() bool { return s.lastResponse.Load() != 0 }

// SetCheck notes the result of the early check, and reports whether that is a new bad one.
func (s *State) SetCheck(c Check) (worse bool) {
	return s.check.Swap(int64(c)) != int64(c) && c != Passed
}

// Suspect reports whether new requests should prefer other servers.
func (s *State) Suspect() bool { return s.lastResponse.Load() < s.check.Load() }
