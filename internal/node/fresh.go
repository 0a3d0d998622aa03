package node

import (
	"time"

	"github.com/skeinlb/skein/state"
)

// freshFor is how long the others are given to put a new configuration in force before what it brings is given to those that have: they
// do it within some 10 ms of the leader, and what came first would have everything.
const freshFor = 500 * time.Millisecond

// fresh is the newest revision that this node has seen, and since when. Its zero value is ready.
type fresh struct {
	revision uint64
	since    time.Time
}

// expect marks in health who is alive and may yet become fit with the newest revision, while that is fresh. A guard reports that a little after its node
// runs the revision. again is when it is no more fresh; zero: nobody is waited for.
func (f *fresh) expect(now time.Time, v *state.View, health map[string]state.NodeHealth) (again time.Time) {
	newest := v.Revision.Number
	if newest != f.revision {
		f.revision, f.since = newest, now
	}
	if newest == 0 || now.Sub(f.since) >= freshFor {
		return again
	}
	for name, h := range health {
		if h.Alive && !h.Fit && h.Failed < newest {
			h.Coming = true
			health[name] = h
			again = f.since.Add(freshFor)
		}
	}
	return again
}
