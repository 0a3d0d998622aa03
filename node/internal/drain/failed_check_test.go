package drain

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

func TestAFailedCheckEndsADrain(t *testing.T) {
	const open = state.OpenDrain
	type step struct {
		what     string
		limit    time.Duration
		receives bool
		want     time.Duration
	}
	synctest.Test(t, func(t *testing.T) {
		var s step
		d := New(Options{
			Views:      new(watch.Value[*state.View]),
			CheckLimit: func(string) time.Duration { return s.limit },
			Receives:   func(string) bool { return s.receives },
		})
		d.Views.Set(&state.View{})
		guard := vip.State{Parked: map[string]vip.Parking{"db": {Planned: true, Left: open}}}
		for _, s = range []step{
			{what: "all checks pass", want: open},
			{what: "the provider has not followed", limit: time.Hour, receives: true, want: open},
			{what: "a check with a drain fails", limit: time.Hour, want: time.Hour},
			{what: "it still fails", limit: time.Hour, want: 59 * time.Minute},
			{what: "it passes", want: open},
			{what: "another one fails", limit: 5 * time.Second, want: 5 * time.Second},
			{what: "its time is over", limit: 5 * time.Second},
		} {
			if got := d.effectiveState(guard, nil).Parked["db"].Left; got != s.want {
				t.Errorf("%s: got %v left, want %v", s.what, got, s.want)
			}
			time.Sleep(time.Minute)
		}
	})
}
