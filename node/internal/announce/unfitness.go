package announce

import "time"

// confirmUnfitAfter is far longer than a guard needs to notice that its agent runs again.
const confirmUnfitAfter = time.Second

// unfitness decides whether the guard's report that the node is unfit is a fault. An agent that
// wakes from a stall first reads the report about that stall, which is over by then. So a node that
// was fit has a fault only if the guard still reports it after confirmUnfitAfter.
type unfitness struct {
	lasts bool

	wasFit bool      // This agent has seen the node fit.
	since  time.Time // It is zero while the node is fit.
}

// note takes the guard's newest report. It returns when to call it again, or zero.
func (u *unfitness) note(now time.Time, fit bool) (recheck time.Time) {
	if fit {
		*u = unfitness{wasFit: true}
		return time.Time{}
	}
	if u.since.IsZero() {
		u.since = now
	}
	due := u.since.Add(confirmUnfitAfter)
	u.lasts = !u.wasFit || !now.Before(due)
	if u.lasts {
		return time.Time{}
	}
	return due
}
