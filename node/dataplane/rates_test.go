package dataplane

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
)

// traffic counts n requests that took d each, of which one in ten failed.
func traffic(s *plan.Stats, n int, d time.Duration) {
	c := s.Loop(0)
	for i := range n {
		c.Requests.Inc()
		c.BytesOut.Add(1000)
		c.Took(plan.SpanTotal, int64(d))
		c.Failures[[]plan.Failure{plan.None, plan.ServerClosed}[max(0, i%10-8)]].Inc()
	}
}

func TestThePaceIsOfTheLastSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var counted plan.Stats
		stats := func() engine.Stats {
			return engine.Stats{Frontends: []engine.FrontendStats{{Name: "f", Totals: counted.Totals()}}}
		}
		var p rateMeter
		if p.since(time.Now()).elapsed != 0 {
			t.Error("there is a pace before anything was copied")
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); p.run(ctx, stats) }()
		synctest.Wait()
		now := func() document.Pace {
			synctest.Wait()
			return p.since(time.Now()).ofFrontend(&stats().Frontends[0])
		}
		traffic(&counted, 100, 200*time.Millisecond)
		time.Sleep(2 * time.Second)
		if got := now(); got.Requests != 50 || got.Failed != 5 || got.BytesOut != 50_000 || got.P50Ms < 190 || got.P99Ms > 210 {
			t.Errorf("after 2 s: %+v", got)
		}
		time.Sleep(12 * time.Second)
		if got := now(); got != (document.Pace{}) {
			t.Errorf("after 14 s, of which the last 12 were quiet: %+v", got)
		}
		traffic(&counted, 80, 2*time.Millisecond)
		if got := now(); got.Requests != 10 || got.P99Ms > 2.5 { // of the last 8 s: the slow ones are over
			t.Errorf("then: %+v", got)
		}
		counted = plan.Stats{} // the frontend was taken out and put back
		traffic(&counted, 8, time.Millisecond)
		if got := now(); got.Requests != 1 {
			t.Errorf("after a new beginning: %+v", got)
		}
		cancel()
		<-done
	})
}

// troubled is an engine that has problems, and nothing else.
type troubled struct {
	Engine
	stats engine.Stats
}

func (e *troubled) Problems() engine.Stats { return e.stats }

// A write to a pipe that nobody reads does not fail: it hangs, and lines are dropped. That is an alarm until it has been over for a while.
func TestAnAccessLogThatDropsLinesIsAnAlarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &troubled{}
		p := newPlane(Options{Log: slog.New(slog.DiscardHandler), Engine: e})
		for i, step := range []struct {
			after   time.Duration
			dropped uint64
			want    bool
		}{{0, 0, false}, {time.Second, 40, true}, {dropAlarmFor / 2, 40, true}, {dropAlarmFor, 40, false}, {time.Hour, 41, true}} {
			time.Sleep(step.after)
			e.stats.Log.Dropped = step.dropped
			if got := len(p.alarms()) == 1; got != step.want {
				t.Errorf("step %d: alarm: %v, want %v", i, got, step.want)
			}
		}
	})
}

func TestTheCountersAreNotCopiedWhileCopiesAreOffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var meter rateMeter
		var copies atomic.Int32
		go meter.run(t.Context(), func() engine.Stats { copies.Add(1); return engine.Stats{} })
		for range 10 {
			time.Sleep(sampleEvery)
			meter.offer(sample{at: time.Now()})
		}
		if age := meter.since(time.Now()).elapsed; copies.Load() != 1 || age != sampleEvery {
			t.Errorf("%d copies and rates over %v; want the first copy only, and %v", copies.Load(), age, sampleEvery)
		}
	})
}
