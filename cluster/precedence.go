package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// A revision carries the settings that remain, so the log refuses it if any other change has come
// since its proposer looked. Working it out again takes longer than a script needs for its next ban,
// so it could be refused for ever. After one such refusal, the leader therefore holds the other
// changes back until a revision is through. Failovers and sticky entries never wait.

// precedenceFor bounds that wait, because the proposer may have given up. It is well below
// answerWait.
const precedenceFor = 3 * time.Second

// precedence is the leader's order among the changes. The zero value holds none back.
type precedence struct{ until watch.Value[time.Time] }

// await returns when cmd may go into the log. It waits for one refusal at most, so revisions that
// keep failing cannot stop the other changes.
func (p *precedence) await(ctx context.Context, cmd []byte) error {
	until := p.until.Get()
	if !time.Now().Before(until) {
		return nil
	}
	decoded, err := state.Decode(cmd)
	if err != nil || state.IsRevision(decoded) || !state.EntersHistory(decoded) {
		return nil
	}
	wait, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	_, _ = p.until.Wait(wait, time.Time.IsZero) // The deadline ends the wait as well.
	return context.Cause(ctx)
}

// note begins or ends the precedence, by the machine's result for cmd.
func (p *precedence) note(cmd, result []byte) {
	r, _ := state.DecodeResult(result)
	stale := errors.Is(r.Err(), state.ErrStaleView)
	if !stale && !time.Now().Before(p.until.Get()) {
		return
	}
	if decoded, err := state.Decode(cmd); err != nil || !state.IsRevision(decoded) {
		return
	}
	if stale {
		p.until.Set(time.Now().Add(precedenceFor))
	} else {
		p.until.Set(time.Time{})
	}
}
