package api_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
)

func TestAnIdleClusterIsAskedRarelyAndMissesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := observedCluster(t)
		var reports, fingerprint atomic.Uint64
		var alarm atomic.Bool
		c.Nodes["lb2"].Set(func(w *apitest.World) {
			w.Edit = func(r *api.NodeReport) {
				reports.Add(1)
				if alarm.Load() {
					r.Alarms = []api.Alarm{{Severity: api.Warning, Node: "lb2", What: "the disk is nearly full"}}
				}
			}
		})
		opts := c.Nodes["lb1"].Options()
		opts.Fingerprint = fingerprint.Load
		server := api.New(opts)
		go server.Observe(t.Context())
		wantEvent := func(within time.Duration, text string) {
			t.Helper()
			time.Sleep(within)
			if events, _, _ := server.News(""); !strings.Contains(events[len(events)-1].What, text) {
				t.Errorf("after %v the last event is %q, want %q", within, events[len(events)-1].What, text)
			}
		}

		time.Sleep(time.Minute + 100*time.Millisecond)
		if n := reports.Load(); n > 20 {
			t.Errorf("%d reports in an idle minute", n)
		}
		c.Nodes["lb3"].Set(func(w *apitest.World) { w.Version = "v1.0.1" })
		fingerprint.Add(1)
		wantEvent(1500*time.Millisecond, "lb3 runs v1.0.1")

		time.Sleep(time.Minute)
		alarm.Store(true)
		wantEvent(6500*time.Millisecond, "nearly full")
	})
}
