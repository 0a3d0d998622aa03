package exchange

import (
	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/plan"
)

// Pass is a long request that has passed an access rule.
type Pass = admission.Pass

// Pass returns the pass of x, or nil.
func (x *Exchange) Pass() *Pass { return x.pass }

// ShutOut ends x, because its client has lost its access.
func (x *Exchange) ShutOut() {
	from := x.from
	x.Fail(plan.Denied)
	x.cut(Reset)
	from.Settle()
}
