package exchange

import (
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// enter counts the exchange with its backend. It returns false, with the exchange answered, when the backend has as many as it may:
// those are turned away at once, since waiting would only add to what is too much.
func (x *Exchange) enter() bool {
	ok, counted := x.backend.Enter()
	x.entered = counted
	if !ok {
		x.Page(503, plan.OverLimit, message.OK)
	} else if x.admission, ok = x.backend.Breaker.Admit(x.g.Loop.Now()); !ok {
		x.Page(503, plan.CircuitOpen, message.OK)
	}
	return ok
}

// reportToBreaker reports once how the backend has done, after all retries.
func (x *Exchange) reportToBreaker(failed bool) {
	if x.admission != 0 {
		x.backend.Breaker.Report(x.admission, failed, x.g.Loop.Now())
		x.admission = 0
	}
}
