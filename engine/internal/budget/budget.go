// Package budget keeps a process within its budget of memory.
//
// It measures the process and does not count single allocations, so nothing that clients can make
// grow is missed. The loops only read a Level, and say what each connection holds when asked.
package budget

import (
	"net/netip"
	"sync/atomic"
)

// Level is how much of the budget is in use. Each level includes the measures of those before it.
type Level uint32

const (
	Normal    Level = iota
	Tight           // Windows and cache shrink, nothing new is compressed, and bodies go to files.
	Full            // Heavy clients get only one request without a body on each connection.
	Over            // The heaviest connections are closed.
	Exhausted       // Heavy clients get no new connection.
)

// percent has the share of the budget from which on each level applies. The rest is for garbage,
// and for what grows between two measurements.
var percent = [...]int64{Tight: 55, Full: 68, Over: 78, Exhausted: 90}

// levelOf returns the level for a use of the budget. It falls only 5 % below where it began.
func levelOf(used, budget int64, was Level) Level {
	for l := Exhausted; l > Normal; l-- {
		from := percent[l]
		if l <= min(was, Full) {
			from -= 5
		}
		if used >= budget/100*from {
			return l
		}
	}
	return Normal
}

// State is what the loops know of the budget. Any goroutine may use it. The zero value has no
// budget, and stays Normal.
type State struct {
	level atomic.Uint32
	heavy atomic.Pointer[map[netip.Addr]bool]
	grown chan struct{} // It holds one request for a measurement.

	// The sum of all Accounts, and its limit, which holds from the first measurement on.
	granted, grantable atomic.Int64
	measured           atomic.Bool

	Refused atomic.Uint64 // These requests and connections were refused or closed.
}

// NewState returns the state for a Governor.
func NewState() *State { return &State{grown: make(chan struct{}, 1)} }

// Level returns the present level. A nil State is Normal.
func (s *State) Level() Level {
	if s == nil {
		return Normal
	}
	return Level(s.level.Load())
}

// Refuses reports whether the level is at least from, and the client is a heavy one. It counts the
// refusal.
func (s *State) Refuses(from Level, client netip.Addr) bool {
	if s.Level() < from {
		return false
	}
	heavy := s.heavy.Load()
	if heavy == nil || !(*heavy)[clientOf(client)] {
		return false
	}
	s.Refused.Add(1)
	return true
}

// Measure asks for a measurement soon. It does not block.
func (s *State) Measure() {
	if s == nil {
		return
	}
	select {
	case s.grown <- struct{}{}:
	default:
	}
}

// Growth adds up what one loop allocates, so that an idle process needs no frequent measurement.
type Growth struct {
	State *State
	bytes int
}

// Add notes an allocation.
func (g *Growth) Add(bytes int) {
	if g.bytes += bytes; g.bytes >= 1<<20 {
		g.bytes = 0
		g.State.Measure()
	}
}

// clientOf returns the address that stands for a client. One IPv6 client has a whole /64.
func clientOf(a netip.Addr) netip.Addr {
	if a = a.Unmap(); a.Is6() {
		return netip.PrefixFrom(a, 64).Masked().Addr()
	}
	return a
}
