package dataplane

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/internal/sources/resolve"
)

func TestStaleAddressesRaiseOneAlarmForEachBackend(t *testing.T) {
	facts := nameFacts([]resolve.Failure{
		{Name: "a.test:80", Why: "timeout", Backends: []string{"shop"}, Stale: true, Lasting: true},
		{Name: "b.test:80", Why: "timeout", Backends: []string{"shop"}, Stale: true, Lasting: true},
		{Name: "recent.test:80", Why: "timeout", Backends: []string{"wiki"}, Stale: true},
		{Name: "gone.test:80", Why: "no such host", Backends: []string{"blog"}, Lasting: true},
	}, map[string][]string{"shop": {"public"}})

	alarms := facts.Alarms()
	if len(facts) != 4 || len(alarms) != 1 {
		t.Fatalf("got %d facts and %d alarms, want 4 and 1", len(facts), len(alarms))
	}
	const want = "shop [public]: cannot update the servers of shop: DNS lookup of a.test:80 failed: timeout"
	if got := fmt.Sprintf("%s %v: %s", alarms[0].Subject, alarms[0].Affected(nil), alarms[0].What); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
