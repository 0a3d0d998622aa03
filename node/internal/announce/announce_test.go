package announce

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// faultRecorder is an Announcer that notes which VIPs have ever had a fault.
type faultRecorder struct {
	Announcer
	faulty []string
}

func (r *faultRecorder) Announce(_ context.Context, s State) time.Time {
	for _, v := range s.VIPs {
		if v.Fault != "" && !slices.Contains(r.faulty, v.Config.Name) {
			r.faulty = append(r.faulty, v.Config.Name)
		}
	}
	return time.Time{}
}

func TestAFaultIsThatTheNodeCannotHoldTheVIPNow(t *testing.T) {
	healthy, hung := vip.State{Connected: true, Fit: true}, vip.State{Connected: true, Unfit: "the agent hangs"}
	linkDown := vip.State{Connected: true, Fit: true, Unable: map[string]string{"a": "its interface is missing or down"}}
	holdsB, yields := linkDown, linkDown
	holdsB.Held, yields.Yielded = map[string]vip.Holding{"b": {}}, map[string]bool{"a": true}
	vips := []*config.VIP{{Name: "a", Group: "g"}, {Name: "b", Group: "g"}, {Name: "c"}}
	for name, c := range map[string]struct {
		report vip.State
		lasts  time.Duration
		want   []string
	}{
		"the link of one VIP":   {linkDown, time.Millisecond, []string{"a", "b"}},
		"the other one stays":   {holdsB, time.Minute, []string{"a"}},
		"a healthier node":      {yields, time.Minute, nil},
		"a stall that is over":  {hung, 100 * time.Millisecond, nil},
		"a node that stays ill": {hung, time.Minute, []string{"a", "b", "c"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var views watch.Value[*state.View]
			var guard watch.Value[vip.State]
			views.Set(&state.View{Config: &config.Config{VIPs: vips}})
			guard.Set(healthy)
			r := &faultRecorder{}
			checks := host.NewChecks(nil, nil, nil, nil, false, slog.New(slog.DiscardHandler))
			g := New(Options{Views: &views, Guard: &guard, Checks: checks, Stopping: func() bool { return false }})
			go g.follow(t.Context(), r)
			synctest.Wait()
			guard.Set(c.report)
			time.Sleep(c.lasts)
			guard.Set(healthy)
			time.Sleep(time.Minute)
			synctest.Wait()
			if !slices.Equal(r.faulty, c.want) {
				t.Errorf("%s: %q have had a fault, want %q", name, r.faulty, c.want)
			}
		})
	}
}
