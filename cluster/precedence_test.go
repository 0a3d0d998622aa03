package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

func TestARefusedRevisionGoesBeforeOtherChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		revision := state.Encode(state.Annotated{Command: state.SetConfig{}, After: new(uint64(1))})
		ban := state.Encode(state.SetList{List: config.Bans})
		stale, done := state.EncodeResult(state.Result{Code: state.StaleView}), state.EncodeResult(state.Result{})
		var p precedence
		wantWait := func(what string, cmd []byte, want time.Duration) {
			t.Helper()
			began := time.Now()
			if err := p.await(t.Context(), cmd); err != nil || time.Since(began) != want {
				t.Errorf("%s waits for %v (%v), want %v", what, time.Since(began), err, want)
			}
		}
		p.note(ban, stale)
		wantWait("a ban after a refused ban", ban, 0)

		p.note(revision, stale)
		wantWait("the next attempt", revision, 0)
		wantWait("a failover", state.Encode(state.SetSuccessors{}), 0)
		p.note(ban, done) // It was on its way already.
		time.AfterFunc(time.Second, func() { p.note(revision, done) })
		wantWait("a ban", ban, time.Second)

		p.note(revision, stale)
		time.AfterFunc(time.Second, func() { p.note(revision, stale) })
		wantWait("a ban beside a revision that keeps failing", ban, precedenceFor)
	})
}
