package node

import (
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/node/internal/failover"
	"github.com/skeinlb/skein/node/internal/provisional"
	"github.com/skeinlb/skein/state"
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
		all := spaceAlarms("/var/lib/skein/cluster", func(string) (uint64, bool) { return c.free, c.known })
		if len(all) != c.want {
			t.Errorf("%d bytes left (known: %v): %+v, want %d alarms", c.free, c.known, all, c.want)
		}
		for _, a := range all {
			if a.Urgency() != fact.Warning || !strings.Contains(a.What, "/var/lib/skein/cluster") || a.Hint == "" {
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
		{cluster.SlowWrite{Took: 2100 * time.Millisecond, At: now.Add(-time.Minute)}, "slow disk: a Raft log write took 2.1s (1m0s ago), which delays changes"},
		{cluster.SlowWrite{Took: 2100 * time.Millisecond, At: now.Add(-slowDiskFor)}, ""},
	} {
		var got string
		for _, a := range slowDiskAlarms(now, c.slow) {
			got += a.What
		}
		if got != c.want {
			t.Errorf("%+v: %q, want %q", c.slow, got, c.want)
		}
	}
}

func (n *Node) serviceSays(words string) bool {
	as := &fact.Set{}
	n.serviceAlarms(as)
	for _, a := range *as {
		if strings.Contains(a.What, words) {
			return true
		}
	}
	return false
}

// Another program has the admin port. Status says so until node.hcl names it no more.
func TestAnAdminPortInUseIsAnAlarm(t *testing.T) {
	other, err := lab.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	n := &Node{log: slog.New(slog.DiscardHandler), machine: state.New()}
	n.machine.Views().Set(&state.View{Cluster: state.Cluster{ID: "c"}})
	n.survivor.overlay = provisional.New(provisional.Options{})
	n.local.file.Set(&config.Node{Admin: netip.MustParseAddrPort(other.Addr().String())})
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() { n.followAdmin(t.Context(), nil) })
	_, _ = n.local.admin.Wait(t.Context(), func(s portState) bool { return s.at.IsValid() })
	if !n.serviceSays("address already in use") {
		t.Error("there is no alarm")
	}
	n.local.file.Set(&config.Node{})
	_, _ = n.local.admin.Wait(t.Context(), func(s portState) bool { return !s.at.IsValid() })
	if n.serviceSays("admin port") {
		t.Error("the alarm stays")
	}
}

// The same for the metrics port.
func TestAMetricsPortInUseIsAnAlarm(t *testing.T) {
	other, err := lab.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	n := &Node{plane: planeWith(accepting{}), conf: &config.Node{Name: "lb1", Metrics: netip.MustParseAddrPort(other.Addr().String())}, log: slog.New(slog.DiscardHandler)}
	l := newLife(t.Context(), nil)
	defer l.close()
	n.local.file.Set(n.conf)
	n.serveMetrics(l)
	for _, want := range []bool{true, false} {
		for end := time.Now().Add(20 * time.Second); n.serviceSays("the metrics port is not open") != want; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("alarm: %v, want %v", !want, want)
			}
		}
		other.Close()
	}
}

func TestALivePeerBelowTheFloorRaisesAnAlarm(t *testing.T) {
	member := func(name, version string, alive bool) cluster.Member {
		return cluster.Member{Name: name, Alive: alive, Meta: failover.Summary{Level: 12, Version: version}.Encode()}
	}
	got := floorAlarms([]cluster.Member{
		member("lb1", "0.13.0", true), member("lb2", "0.12.0+1", true), member("lb3", "0.11.0", true), member("lb4", "0.9.0", false),
	})
	if len(got) != 1 || got[0].Kind != fact.PeerVersionUnsupported || got[0].Subject != "lb3" {
		t.Errorf("got %v, want one alarm about lb3", got)
	}
}
