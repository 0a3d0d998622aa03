package drain

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Each character is half a second of a drain: r has a report, p a packet, and b both.
func TestWhenForwardedPacketsCountAsLost(t *testing.T) {
	long := strings.Repeat(".", 400)
	for _, c := range []struct {
		name, course string
		want         document.Forwarding
		reset        bool
	}{
		{"idle clients", "............", "", false},
		{"all arrives", "bbbbbbbbbbbb", document.ForwardingArrives, false},
		{"reports lag", "p..r....p..r....p..r", document.ForwardingArrives, false},
		{"reports from the pause", "rrrr........", "", false},
		{"port security, early", "rrrrrrr", document.ForwardingLost, false},
		{"port security", "rrrrrrrrr", document.ForwardingLost, true},
		{"one client backs off", "...r......r............r", document.ForwardingLost, true},
		{"it begins later", "bbbbrrrrrrrrrrrr", document.ForwardingLost, true},
		{"it ends in time", "rrrrrrrprrrrrr", document.ForwardingArrives, false},
		{"single losses", "...r" + long + "r" + long + "r", "", false},
	} {
		now := time.Unix(1e9, 0)
		v := delivery{began: now, counted: now}
		var report forwardReport
		var received time.Time
		for _, event := range c.course {
			now = now.Add(500 * time.Millisecond)
			if event == 'r' || event == 'b' {
				report = forwardReport{"lb2", now}
			}
			if event == 'p' || event == 'b' {
				received = now
			}
			v = v.step(report, received)
		}
		if v.status() != c.want || v.blocked() != c.reset {
			t.Errorf("%s: got %q and reset %v, want %q and %v", c.name, v.status(), v.blocked(), c.want, c.reset)
		}
	}
}

func TestTheAlarmOfLostPacketsLastsUntilSomeArriveOrForADay(t *testing.T) {
	d := &Drainer{}
	for _, step := range []struct {
		seen   delivery
		alarms int
	}{
		{delivery{misses: missesToReport}, 0},
		{delivery{misses: missesToReset, counted: time.Now()}, 1},
		{delivery{}, 1},
		{delivery{arrived: true}, 0},
		{delivery{misses: missesToReset, counted: time.Now().Add(-blockedAlarmFor)}, 0},
	} {
		d.noteBlocked("public", step.seen)
		var alarms fact.Set
		d.addBlockedAlarms(&alarms)
		if len(alarms) != step.alarms {
			t.Errorf("after %+v: %v", step.seen, alarms)
		}
	}
}

func TestReportsOfForwardingAreNoConnections(t *testing.T) {
	want := []netip.Addr{netip.MustParseAddr("192.0.2.10"), netip.MustParseAddr("2001:db8::10")}
	var got []netip.Addr
	known := map[flow]struct{}{}
	err := readChanges(appendForwarded(nil, want), known, func(_ byte, k flow) { got = append(got, k.vip()) })
	if err != nil || len(known) > 0 || !slices.Equal(got, want) {
		t.Errorf("got %v, %d connections and %v", got, len(known), err)
	}
}

type unusedRules struct{ forwarder }

func (unusedRules) Activity() (sent, received map[netip.Addr]time.Time, err error) {
	return nil, nil, nil
}

func TestOnlyTheNodeThatDrainsAwaitsForwardedPackets(t *testing.T) {
	for _, parked := range []map[string]vip.Parking{nil, {"v": {}}} {
		d := &Drainer{rules: unusedRules{}}
		d.followDeliveries(&state.View{Config: oneVIP(t)}, vip.State{Parked: parked}, map[string]string{"v": "lb2"})
		if got := d.deliveries.Get(); len(got) != len(parked) {
			t.Errorf("with %v draining, the node awaits %v", parked, got)
		}
	}
}
