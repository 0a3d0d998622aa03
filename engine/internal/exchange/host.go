package exchange

import (
	"github.com/skeinlb/skein/engine/internal/waitq"
	"github.com/skeinlb/skein/engine/plan"
)

// Host is what the exchanges of a loop need of whoever runs it: the ways to servers, and the other loops.
type Host interface {
	// Reuse returns an unused connection to s for x, or nil. repeatable says that the request may be sent twice.
	Reuse(x *Exchange, s *plan.Server, b *plan.Backend, repeatable bool) Server

	// Connect begins a connection to s for x. It tells the outcome by Exchange.Connected or Exchange.Unreached, or at once: ready says that there is
	// nothing to wait for, nor a connection that has the place which was acquired on s. Without a side the place has been given back.
	Connect(x *Exchange, s *plan.Server, b *plan.Backend) (to Server, ready bool, why plan.Failure)

	// Unused reports whether an idle connection of this loop has a place on s.
	Unused(s *plan.Server) bool

	// Detach takes an idle connection to s that any client may use off this loop, or returns nil.
	Detach(s *plan.Server) waitq.Connection

	// CloseUnused closes an unused connection to s, and says whether there was one.
	CloseUnused(s *plan.Server) bool

	// Loops returns the number of loops, and Group the group of one of them.
	Loops() int
	Group(loop int) *Group

	// Clients counts the connections of clients on all loops, and the loops.
	Clients() (open int64, loops int)
}
