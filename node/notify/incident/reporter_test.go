package incident

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// The node sees the notices before it writes the cluster's messages, as after its start.
func TestEachNoticeIsWrittenOnce(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	shift := func(index uint64, state document.ShiftState, age time.Duration) document.Shift {
		return document.Shift{Index: index, State: state, At: now.Add(-age), Steps: []int{5}, Step: 1}
	}
	s := &document.Status{
		Revision: document.Revision{Number: 3, Undo: true, At: now},
		Shifts: []document.Shift{
			shift(1, document.ShiftFailed, 0), shift(2, document.ShiftHeld, 0), shift(3, document.ShiftRunning, 0),
			shift(4, document.ShiftFailed, time.Hour), shift(5, document.ShiftFailed, 0),
		},
	}
	r, ofPeer := Reporter{Node: "lb1"}, Outbox{"shift-5": {OneShot: true}}
	for i, step := range []struct{ to, want []string }{{nil, nil}, {[]string{"ops"}, []string{"shift-1", "shift-2", "undo-3"}}, {[]string{"ops"}, nil}} {
		if got := slices.Sorted(maps.Keys(r.Report(now, ofPeer, s, step.to))); !slices.Equal(got, step.want) {
			t.Errorf("status %d: got %q, want %q", i, got, step.want)
		}
	}
}
