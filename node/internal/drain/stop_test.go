package drain

import (
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// busyHost has a request until a time.
type busyHost struct {
	parkingHost
	unusedMethods
	until time.Time
}

func (h *busyHost) Connections(engine.ConnectionChoice, int) ([]engine.Connection, int) {
	if time.Now().Before(h.until) {
		return []engine.Connection{{State: "active"}}, 1
	}
	return nil, 0
}

func TestAStopWaitsForRequestsOnlyWhileAnAddressDrains(t *testing.T) {
	for want, parked := range map[time.Duration]map[string]vip.Parking{0: nil, time.Second: {"v": {Planned: true}}} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			host, views := &busyHost{until: begin.Add(time.Second)}, &watch.Value[*state.View]{}
			views.Set(&state.View{Config: oneVIP(t)})
			host.state.Set(vip.State{Parked: parked})
			d := &Drainer{Options: Options{Views: views, Guard: host, Engine: host}}
			d.AwaitParkedRequests(t.Context())
			if got := time.Since(begin); got != want {
				t.Errorf("with %v the stop waited %v, want %v", parked, got, want)
			}
		})
	}
}

type unusedMethods struct{ surveyedEngine }

type threeSockets struct{ blindFlows }

func (threeSockets) Reset([]netip.Addr) (int, error) { return 3, nil }

func TestRecentResetsAreReportedWithTheirNumber(t *testing.T) {
	d := &Drainer{Options: Options{Log: slog.New(slog.DiscardHandler)}, sockets: threeSockets{}}
	d.reset("v", nil, "the agent stops")
	if got := d.resetsSince(time.Time{}); len(got) != 1 || got[0].Connections != 3 || got[0].Why != "the agent stops" {
		t.Errorf("got %+v", got)
	}
	if got := d.resetsSince(time.Now()); len(got) != 0 {
		t.Errorf("an old reset is reported: %+v", got)
	}
}
