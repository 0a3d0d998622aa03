package drain

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

func TestDrainingANodeGivesADeadlineToAnAddressThatLeftWithoutOne(t *testing.T) {
	const left = state.OpenDrain - time.Hour
	guard := vip.State{Parked: map[string]vip.Parking{"db": {Planned: true, For: time.Hour, Left: left}}}
	var o operatorDeadline
	begin := time.Now()
	for _, step := range []struct{ at, drain, want time.Duration }{
		{0, 0, left}, {time.Hour, time.Minute, time.Minute}, {time.Hour + 2*time.Minute, time.Minute, 0}, {2 * time.Hour, 0, left},
	} {
		if got := o.adjust(begin.Add(step.at), state.Drained{Drain: step.drain}, guard).Parked["db"].Left; got != step.want {
			t.Errorf("at %v: got %v left, want %v", step.at, got, step.want)
		}
	}
}

func TestStatusShowsTheDeadlineOfAStop(t *testing.T) {
	views := new(watch.Value[*state.View])
	views.Set(&state.View{Config: oneVIP(t)})
	d := New(Options{Views: views})
	d.StopsIn(time.Hour)
	guard := vip.State{Parked: map[string]vip.Parking{"v": {Planned: true, Left: state.MaxDrain}}}
	if left := d.Status(guard).Parked[0].LeftMs; left <= 0 || left > time.Hour.Milliseconds() {
		t.Errorf("%d ms are left, want up to an hour", left)
	}
}
