package rollout

import (
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

// Only the failure of the process that was started for this upgrade ends the wait for it: the node
// reports the last one's until then.
func TestFollowed(t *testing.T) {
	failed := func(pid int) *document.FailedUpgrade {
		return &document.FailedUpgrade{PID: pid, Version: "v2", Why: "too many open files"}
	}
	for _, c := range []struct {
		name    string
		runs    int
		failed  *document.FailedUpgrade
		want    bool
		refused bool
	}{
		{name: "the former process still serves", runs: 10},
		{name: "it serves, after a former attempt that failed", runs: 10, failed: failed(9)},
		{name: "the new process serves", runs: 20, want: true},
		{name: "the new process failed, and the former binary goes on", runs: 21, failed: failed(20), refused: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := &document.NodeStatus{Name: "lb1", Report: &document.NodeReport{PID: c.runs, Program: document.Program{Failed: c.failed}}}
			if ok, err := upgradeOf("lb1", 0).hasTakenOver(n, 20); ok != c.want || (err != nil) != c.refused {
				t.Errorf("followed: %v, %v, want %v, an error: %v", ok, err, c.want, c.refused)
			}
		})
	}
	n := &document.NodeStatus{Name: "lb1", Report: &document.NodeReport{PID: 21, Program: document.Program{Failed: failed(20)}}}
	n.Report.Program.Failed.Restarted = true
	if _, err := upgradeOf("lb1", 0).hasTakenOver(n, 20); err == nil || !strings.Contains(err.Error(), "closed all connections") {
		t.Errorf("an agent that had to begin anew: %v", err)
	}
	if ok, err := upgradeOf("lb1", 0).hasTakenOver(&document.NodeStatus{Name: "lb1"}, 20); ok || err != nil {
		t.Errorf("a node that says nothing: %v, %v", ok, err)
	}
}

// What the former process served and the new one does not is missed, unless a configuration took it
// away.
func TestUnserved(t *testing.T) {
	report := func(revision uint64, listeners ...string) *document.NodeReport {
		return &document.NodeReport{Revision: document.RevisionReport{Running: revision}, Frontends: []document.FrontendReport{{Name: "f", Listeners: listeners}}}
	}
	before := report(2, "192.0.2.1:80", "192.0.2.1:443")
	for _, c := range []struct {
		now  *document.NodeReport
		want []string
	}{
		{report(2, "192.0.2.1:443", "192.0.2.1:80"), nil},
		{report(2, "192.0.2.1:443"), []string{"192.0.2.1:80"}},
		{report(3, "192.0.2.1:443"), nil},
	} {
		if got := unserved(before, c.now); !slices.Equal(got, c.want) {
			t.Errorf("%+v: %v is missed, want %v", c.now, got, c.want)
		}
	}
	if got := unserved(nil, before); got != nil {
		t.Errorf("%v is missed of a node that had said nothing", got)
	}
}
