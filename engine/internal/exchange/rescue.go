package exchange

import (
	"time"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/base/symptom"
)

// This file takes requests away from a server that has failed. One that has not reached the server
// can always move. One that has is repeated once at most, and only if its method is safe (RFC 9110
// 9.2.1), because it may itself be what has stopped the server.

const (
	// crashWait is how long a request waits for the news that its server has crashed.
	crashWait = 600 * time.Millisecond
	crashPoll = 50 * time.Millisecond

	// A server that closes the connection later than this has worked on the request, and given it up.
	lateClose = 5 * time.Second
)

// Sent notes that s gets a request, a session or a flow.
func (g *Group) Sent(s *plan.Server) {
	if s.Suspicion.Sent(g.now()) {
		g.report(s, symptom.NoResponse)
	}
	if s.Suspicion.ConnectsSlowly(g.now()) {
		g.report(s, symptom.SlowConnect)
	}
}

// Responded notes that s has responded to one.
func (g *Group) Responded(s *plan.Server) { s.Suspicion.Responded(g.now()) }

func (g *Group) report(s *plan.Server, kind symptom.Kind) {
	if g.Symptom != nil && !isService(s) {
		g.Symptom(s.Backend, s.Name, kind)
	}
}

// IsDown reports whether health has taken s out of service. A server that has left the plan gets no
// more checks, so it counts as down if it was suspect then, or its last check got no response.
func IsDown(s *plan.Server) bool {
	if !s.Usable.Load() {
		return true
	}
	current := s.Room().Backend().ByID(s.ID)
	return (s.Suspicion.Suspect() || s.Unreachable.Load()) && (current == nil || current.Live != s.Live)
}

// MoveIfConnecting gives up a connection attempt to a server that is suspect or down, if a healthy
// one would get the request now. That uses none of its attempts, so the request can still return if
// the network turns out to be at fault.
func (a *attempt) MoveIfConnecting() {
	x, retries := a.x, &a.backend.Retries
	if x.stage != connecting || a.redirected || !retries.Connect || retries.Attempts == 0 {
		return
	}
	a.followPlan()
	if own, _ := a.ownServer(); own != nil && own.Live == a.target.Live {
		return
	}
	next := a.pick()
	if next == nil || next.Live == a.target.Live || next.Suspicion.Suspect() || !a.canUse(next) {
		return
	}
	a.redirected = true
	a.couldNot(plan.ConnectTimeout, false)
	x.detach(Closed)
	x.unask()
	a.dispatchWith(&grant{server: next}, x.Body.kept(), false)
}

// followPlan gives the request the servers of the plan in force. Their bits may be different.
func (a *attempt) followPlan() {
	if current := a.backend.Room.Backend(); current != a.backend {
		a.repin(current)
		a.tried = 0
	}
}

// Rescuable reports whether the request waits for its response, and may be repeated by default.
func (a *attempt) Rescuable() bool {
	x := a.x
	permitted := a.backend.Retries.Safe && !a.rescued
	return permitted && x.stage == asked && !x.answered && isSafe(x.rec.method) && x.Body.Whole() && x.Body.repeatable()
}

// Rescue repeats a request whose server is down and silent, and reports whether it could.
func (a *attempt) Rescue() bool {
	if !a.Rescuable() || !a.target.HasHealthyPeer() {
		return false
	}
	a.x.rec.server.Failures[plan.MarkedDown].Inc()
	a.rescue(plan.MarkedDown)
	return true
}

// rescue sends the request again. The health of its server keeps it from going there, if that has
// failed as a whole. Otherwise a sticky client stays.
func (a *attempt) rescue(why plan.Failure) {
	x := a.x
	a.rescued, a.reason, a.failed = true, why, true
	x.trace.outcome(0, why)
	a.backend.Room.Stats.Repeated.Add(1)
	x.detach(Reset)
	x.unask()
	a.followPlan()
	a.dispatch(x.Body.kept(), false)
}

// rescueAfterClose goes on with a request whose server has closed the connection without a
// response. It returns false if the request has to fail.
//
// Either one worker has died or the whole server. Only the second may move a sticky client, start
// a backup or exceed the budget, so such requests wait for the early check.
func (a *attempt) rescueAfterClose() bool {
	x, b := a.x, a.backend
	others := b.Others(a.target, a.tried)
	if !a.Rescuable() || a.closedLate() || !others && b.Spare(a.tried|a.target.Bit()) == nil {
		return false
	}
	if own, _ := a.ownServer(); own == nil && others && b.Spend(x.g.ID, x.g.Loop.Now()) {
		a.rescued = true
		a.repeat(Closed, plan.ServerClosed)
		return true
	}
	x.detach(Closed)
	x.unask()
	a.crashWaitEnds = x.g.Loop.Now() + int64(crashWait)
	a.pollCrash()
	return true
}

func (a *attempt) closedLate() bool { return a.x.g.Loop.Now()-a.x.rec.connected > int64(lateClose) }

// awaitsCrash reports whether the exchange's timer is set for pollCrash.
func (a *attempt) awaitsCrash() bool { return a.crashWaitEnds != 0 }

func (a *attempt) pollCrash() {
	x, s, now := a.x, a.target, a.x.g.Loop.Now()
	crashed := !s.Usable.Load() || s.Restart.Refuses() || s.Suspicion.Suspect()
	if !crashed && now < a.crashWaitEnds {
		x.g.report(s, symptom.Closed)
		x.g.Loop.SetTimer(&x.timer, now+int64(crashPoll))
		return
	}
	a.crashWaitEnds = 0
	if crashed || a.spendBudget() {
		a.rescue(plan.ServerClosed)
	} else {
		x.Page(502, plan.ServerClosed, message.OK)
	}
}
