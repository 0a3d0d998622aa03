package provider

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/proto/outgoing"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/vip"
)

const (
	// A new holder reads the owner every soon, for watchFor: a former holder's call may be late.
	soon, watchFor = 2 * time.Second, time.Minute
	// The pause after a failed call doubles from the first value to the second.
	firstRetry, lastRetry = 500 * time.Millisecond, 30 * time.Second
	// leavingEvery is how often a node asks whether an address that it has given away has moved.
	leavingEvery = time.Second
	// testEvery is how often a node tests its credentials, for each address of the configuration.
	testEvery = 10 * time.Minute
	// unusableAfter is the number of failed calls in a row after which another node should try.
	unusableAfter = 4
	// futileAfter is the same number for takes without effect. Their pauses add up to 31 s.
	futileAfter = 5
)

// errRefused is in the chain of an error that a repetition does not mend.
var errRefused = errors.New("refused")

// errBusy is in the chain of an error that only another action causes, such as the move of another
// address to this host. It is not held against the node.
var errBusy = errors.New("busy")

// busyPause is the time until such a call is repeated.
const busyPause = 2 * time.Second

// addressState is what a node has found out about one address.
type addressState struct {
	mine     bool      // The provider has named this host last.
	owner    string    // Otherwise it has named this one.
	read     vip.Epoch // The last reading has succeeded, and was made by the holder of this epoch.
	problem  string    // The last call has failed with it.
	noScript bool      // The cause of that problem is errNoScript.
	unusable bool
	retaken  retake // It is the last one since this node became the holder.
}

// retake is the return of an address that the provider had moved away from its holder.
type retake struct {
	at   time.Time
	from string
}

func (s addressState) confirms(e vip.Epoch) bool { return s.mine && s.read == e }

// describe explains why a holder has no confirmation.
func (s addressState) describe() string {
	switch {
	case s.problem != "" && s.owner != "":
		return s.owner + " has it, and " + s.problem
	case s.problem != "":
		return s.problem
	case s.owner != "":
		return s.owner + " has it"
	}
	return "it has not responded yet"
}

// role is what a node is for a VIP.
type role struct {
	held  bool
	epoch vip.Epoch
}

// loop looks after one address on one node.
type loop struct {
	target
	client  client
	guard   *watch.Value[vip.State]
	log     *slog.Logger
	publish func(addressState)

	state    addressState
	failures int       // It counts the failed calls in a row.
	testDue  time.Time // It stays the same when the role changes.

	untaken      string    // Calls to take the address have failed with it, for a cause that no test sees.
	untakenUntil time.Time // Until then a test that passes does not make the node usable.
}

func (l *loop) role(s vip.State) role {
	holding, held := s.Held[l.vip]
	return role{held: held, epoch: holding.Epoch}
}

// run acts in each role until the guard reports another one.
func (l *loop) run(ctx context.Context) {
	for ctx.Err() == nil {
		now := l.role(l.guard.Get())
		acting, cancel := context.WithCancel(ctx)
		changed := make(chan struct{})
		go func() {
			defer close(changed)
			defer cancel()
			_, _ = l.guard.Wait(acting, func(s vip.State) bool { return l.role(s) != now })
		}()
		if now.held {
			l.hold(acting, now)
			l.state.retaken = retake{}
		} else {
			l.standBy(acting)
		}
		<-changed
	}
}

// hold keeps the address on this host.
func (l *loop) hold(ctx context.Context, as role) {
	watchUntil := time.Now().Add(watchFor)
	var takes int // A provider may accept a call and move the address later, or never.
	var takeDue time.Time
	var confirmed bool // The provider has named this host in this role.
	var taking *retake
	for l.failures = 0; ; {
		pause := l.every()
		if time.Now().Before(watchUntil) {
			pause = min(pause, soon)
		}
		err := l.read(ctx, as.epoch)
		switch {
		case err != nil:
		case l.state.mine:
			if confirmed && taking != nil {
				l.state.retaken = *taking
			}
			confirmed, taking = true, nil
			takes, takeDue, l.failures = 0, time.Time{}, 0
			l.testIfDue(ctx)
		case time.Now().Before(takeDue):
			pause = min(soon, time.Until(takeDue))
		case !l.mayTake(confirmed):
		case l.role(l.guard.Get()) == as:
			if takes >= futileAfter {
				l.state.problem = "assignment calls succeed but have no effect"
				l.distrust(l.state.problem)
			}
			l.log.Info("assigning the address to this node", "owner", l.state.owner)
			taking = &retake{at: time.Now(), from: l.state.owner}
			if err = l.take(ctx); err == nil {
				takes++
				pause, takeDue, l.failures = 0, time.Now().Add(backoff(takes+1)), 0
			}
			watchUntil = time.Now().Add(watchFor)
		}
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			pause = l.fail(err)
		}
		l.publish(l.state)
		if !watch.Next(ctx, time.After(pause)) {
			return
		}
	}
}

// mayTake reports whether the holder may have the address moved here. Without a majority only one
// of two members does, and only once: two that do not hear each other would take it by turns.
func (l *loop) mayTake(again bool) bool {
	guard := l.guard.Get()
	h := guard.Held[l.vip]
	return !h.Suspended && !vipstate.MayBeOutvoted(guard, l.vip) && !(h.Alone && again)
}

// standBy waits until an address that this node had has moved, and tests the credentials.
func (l *loop) standBy(ctx context.Context) {
	leaving, cancel := context.WithTimeout(ctx, document.ProviderWait)
	defer cancel()
	for l.state.mine && watch.Next(leaving, time.After(leavingEvery)) {
		_ = l.read(leaving, vip.Epoch{}) // Without a response this node goes on serving.
	}
	if ctx.Err() != nil {
		return
	}
	l.state.mine, l.state.owner, l.state.read = false, "", vip.Epoch{}
	if l.state.problem != "" {
		l.testDue = time.Time{}
	}
	for l.publish(l.state); watch.Next(ctx, time.After(time.Until(l.testDue))); l.publish(l.state) {
		l.testIfDue(ctx)
	}
}

// take moves the address here. A call that fails only after a long time is not given three more.
func (l *loop) take(ctx context.Context) error {
	begin := time.Now()
	err := l.client.Take(ctx)
	if err == nil || ctx.Err() != nil || errors.Is(err, errRefused) || errors.Is(err, errBusy) {
		return err
	}
	if time.Since(begin) >= l.slowAfter() || l.failures+1 >= unusableAfter {
		l.distrust(err.Error())
	}
	return err
}

// distrust lets another node try, for a cause that a test of the credentials does not see.
func (l *loop) distrust(why string) {
	l.state.unusable, l.untaken, l.untakenUntil = true, why, time.Now().Add(l.distrustFor())
}

// promptly makes a call that moves nothing, and reports whether it has returned soon. If not, the
// node counts as unusable while it goes on waiting, so that another one may try.
func (l *loop) promptly(call func()) bool {
	done := make(chan struct{})
	go func() { defer close(done); call() }()
	select {
	case <-done:
		return true
	case <-time.After(l.slowAfter()):
	}
	l.state.problem, l.state.unusable, l.state.read = l.tooSlow().Error(), true, vip.Epoch{}
	l.publish(l.state)
	<-done
	return false
}

func (l *loop) tooSlow() error { return fmt.Errorf("a call takes more than %v", l.slowAfter()) }

// read asks for the owner.
func (l *loop) read(ctx context.Context, as vip.Epoch) (err error) {
	var mine bool
	var owner string
	l.promptly(func() { mine, owner, err = l.client.Owner(ctx) })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		l.state.read = vip.Epoch{}
		return err
	}
	if mine && !l.state.confirms(as) && as != (vip.Epoch{}) {
		l.log.Info("the provider confirms the address")
		l.state.problem, l.state.unusable, l.untakenUntil = "", false, time.Time{}
	}
	l.state.mine, l.state.owner, l.state.read = mine, owner, as
	l.publish(l.state)
	return nil
}

func (l *loop) testIfDue(ctx context.Context) {
	if time.Now().Before(l.testDue) {
		return
	}
	var err error
	if !l.promptly(func() { err = l.client.Test(ctx) }) && err == nil {
		err = l.tooSlow()
	}
	switch {
	case ctx.Err() != nil:
	case err != nil:
		l.testDue = time.Now().Add(l.fail(err))
	case time.Now().Before(l.untakenUntil):
		l.state.problem, l.testDue = l.untaken, l.untakenUntil
	default:
		l.failures, l.state.problem, l.state.unusable = 0, "", false
		l.testDue = time.Now().Add(time.Duration(l.count) * testEvery)
	}
}

// fail records a failed call, and returns the pause before the next.
func (l *loop) fail(err error) time.Duration {
	if err.Error() != l.state.problem {
		l.log.Error("provider API call failed", "why", err)
	}
	l.state.problem, l.state.noScript = err.Error(), errors.Is(err, errNoScript)
	if errors.Is(err, errBusy) {
		return busyPause
	}
	l.failures++
	l.state.unusable = l.state.unusable || errors.Is(err, errRefused) || l.failures >= unusableAfter
	return max(backoff(l.failures), min(outgoing.RetryAfter(err), lastRetry))
}

// backoff returns the pause after n attempts.
func backoff(n int) time.Duration { return min(firstRetry<<min(n-1, 8), lastRetry) }
