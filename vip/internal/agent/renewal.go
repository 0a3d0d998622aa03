package agent

import (
	"context"
	"errors"
	"fmt"

	"github.com/skeinlb/skein/vip/internal/control"
)

// RenewalRefused is the reason for which a guard has kept its program. It goes on as it was.
type RenewalRefused string

func (r RenewalRefused) Error() string { return string(r) }

// renewal is a call of Renew that waits for the guard.
type renewal struct {
	unsent *control.Renew
	result chan error // capacity 1
}

// Renew asks the guard to replace its program by that of this agent, and returns nil when the new
// program has resumed. A guard that was restarted instead has not: its connection has ended. After
// any error other than a RenewalRefused, the old guard may be gone.
func (a *Agent) Renew(ctx context.Context) error {
	if s := a.state.Get(); !s.Renewable() {
		return RenewalRefused("it needs a restart to run this version")
	}
	program, err := control.IdentifyFile("/proc/self/exe")
	if err != nil {
		return RenewalRefused(fmt.Sprintf("the agent cannot identify its binary: %v", err))
	}
	r := &renewal{unsent: &control.Renew{Program: program}, result: make(chan error, 1)}
	a.mu.Lock()
	busy := a.renewal != nil
	if !busy {
		a.renewal = r
	}
	a.mu.Unlock()
	if busy {
		return errors.New("an earlier request is still in progress")
	}
	a.poke()
	select {
	case err := <-r.result:
		return err
	case <-ctx.Done(): // The request stays until the guard responds or ends.
		return fmt.Errorf("it has not responded: %w", ctx.Err())
	}
}

// takeRenewal returns the request once, or nil.
func (a *Agent) takeRenewal() (request *control.Renew) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r := a.renewal; r != nil {
		request, r.unsent = r.unsent, nil
	}
	return request
}

// endRenewal passes the result to the call of Renew, if there is one.
func (a *Agent) endRenewal(result error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.renewal != nil {
		a.renewal.result <- result
		a.renewal = nil
	}
}
