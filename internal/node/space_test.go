package node

import (
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/cluster"
)

// A disk that is nearly full is named while writes still succeed, and one that says nothing of its room is not.
func TestADiskThatIsNearlyFullIsNamed(t *testing.T) {
	for _, c := range []struct {
		free  uint64
		known bool
		want  int
	}{
		{spaceLow, true, 0}, {spaceLow - 1, true, 1}, {0, true, 1}, {0, false, 0},
	} {
		all := spaceAlarms("lb1", "/var/lib/skein/cluster", func(string) (uint64, bool) { return c.free, c.known })
		if len(all) != c.want {
			t.Errorf("%d bytes left (known: %v): %+v, want %d alarms", c.free, c.known, all, c.want)
		}
		for _, a := range all {
			if a.Severity != api.Warning || a.Node != "lb1" || !strings.Contains(a.What, "/var/lib/skein/cluster") || a.Hint == "" {
				t.Errorf("%+v", a)
			}
		}
	}
	if free, known := room(t.TempDir()); !known || free == 0 {
		t.Errorf("room for the tests themselves: %d, known: %v", free, known)
	}
	if _, known := room("/no/such/directory"); known {
		t.Error("a directory that does not exist has room")
	}
}

// A write to the log that was slow is an alarm for ten minutes.
func TestASlowDiskIsAnAlarmForAWhile(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	for _, c := range []struct {
		slow cluster.SlowWrite
		want string // "": no alarm
	}{
		{cluster.SlowWrite{}, ""},
		{cluster.SlowWrite{Took: 2100 * time.Millisecond, At: now.Add(-time.Minute)}, "a write to the log took 2.1s, 1m0s ago: the disk is slow, and a failover waits for three to five writes"},
		{cluster.SlowWrite{Took: 2100 * time.Millisecond, At: now.Add(-slowDiskFor)}, ""},
	} {
		var got string
		for _, a := range slowDiskAlarms("lb1", now, c.slow) {
			got += a.What
		}
		if got != c.want {
			t.Errorf("%+v: %q, want %q", c.slow, got, c.want)
		}
	}
}
