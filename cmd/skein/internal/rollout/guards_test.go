package rollout

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

func TestTheCommandsThatRestartOutdatedGuards(t *testing.T) {
	old := &document.NodeReport{Alarms: []document.Alarm{{Code: "guard_outdated"}}}
	nodes := []document.NodeStatus{
		{Name: "lb1", Report: old, Holds: []string{"public"}},
		{Name: "w", Report: old, Role: "witness"},
		{Name: "lb2", Report: &document.NodeReport{}},
		{Name: "lb3"},
	}
	const restart = "systemctl restart skein-guard skein"
	for n, last := range map[int]string{
		4: "skein node drain lb1 && " + restart + " && skein node enable lb1",
		2: restart + " # interrupts the service",
	} {
		if got, want := guardRestarts(nodes[:n]), []string{"on w: " + restart, "on lb1: " + last}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
