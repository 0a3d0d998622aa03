package dataplane

import (
	"context"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/watch"
)

// sampleEvery is how often the counters are copied. Rates cover the time since the copy before the
// last.
const sampleEvery = 5 * time.Second

// rateMeter keeps two copies of the engine's counters, from which Status computes rates.
type rateMeter struct {
	mu sync.Mutex
	// mu guards the following.
	before, last sample
}

type sample struct {
	at    time.Time
	stats engine.Stats
}

// sampleLate is how long run waits for Status to offer a copy that is due. A copy is large, and in a
// cluster Status makes one often enough.
const sampleLate = time.Second

// run copies the counters until ctx ends, unless copies are offered in time.
func (p *rateMeter) run(ctx context.Context, stats func() engine.Stats) {
	for {
		p.mu.Lock()
		wait := time.Until(p.last.at.Add(sampleEvery + sampleLate))
		p.mu.Unlock()
		if wait <= 0 {
			p.offer(sample{time.Now(), stats()})
		} else if !watch.Next(ctx, watch.At(watch.Aligned(time.Now().Add(wait-1), watch.Tick))) {
			return
		}
	}
}

// offer keeps a copy of the counters if one is due.
func (p *rateMeter) offer(now sample) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.at.Sub(p.last.at) < sampleEvery {
		return
	}
	p.before, p.last = p.last, now
	if p.before.at.IsZero() {
		p.before = now
	}
}

// since returns the rates since the copy before the last. They are zero before there is one.
func (p *rateMeter) since(now time.Time) rates {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.before.at.IsZero() {
		return rates{}
	}
	return ratesSince(p.before.stats, now.Sub(p.before.at))
}

// rates compares counters with an earlier copy. A counter that is new or was reset starts at zero.
type rates struct {
	elapsed   time.Duration // There are no rates unless it is positive.
	frontends []engine.FrontendStats
	backends  map[string]*engine.BackendStats
}

func ratesSince(before engine.Stats, elapsed time.Duration) rates {
	r := rates{elapsed, before.Frontends, make(map[string]*engine.BackendStats, len(before.Backends))}
	for i := range before.Backends {
		r.backends[before.Backends[i].Name] = &before.Backends[i]
	}
	return r
}

func (r rates) ofFrontend(f *engine.FrontendStats) document.Pace {
	var before *plan.Totals
	for i := range r.frontends {
		if r.frontends[i].Name == f.Name {
			before = &r.frontends[i].Totals
		}
	}
	return rateOf(before, &f.Totals, plan.SpanTotal, r.elapsed)
}

// ofBackend returns the rates of b, and a function for those of its server with an index.
func (r rates) ofBackend(b *engine.BackendStats) (document.Pace, func(server int) document.Pace) {
	before := r.backends[b.Name]
	if before == nil {
		before = &engine.BackendStats{}
	}
	var servers map[string]*plan.Totals // It is needed only after the list of servers has changed.
	earlier := func(i int) *plan.Totals {
		if i < len(before.Servers) && before.Servers[i].Name == b.Servers[i].Name {
			return &before.Servers[i].Totals
		}
		if servers == nil {
			servers = make(map[string]*plan.Totals, len(before.Servers))
			for k := range before.Servers {
				servers[before.Servers[k].Name] = &before.Servers[k].Totals
			}
		}
		return servers[b.Servers[i].Name]
	}
	return rateOf(&before.Totals, &b.Totals, plan.SpanTotal, r.elapsed), func(i int) document.Pace {
		return rateOf(earlier(i), &b.Servers[i].Totals, plan.SpanResponse, r.elapsed)
	}
}

// noTotals are the counters of something new. Nothing writes them.
var noTotals plan.Totals

// rateOf compares two copies of the counters of one frontend, backend or server.
func rateOf(before, now *plan.Totals, span plan.Span, elapsed time.Duration) document.Pace {
	if elapsed <= 0 {
		return document.Pace{}
	}
	if before == nil || before.Requests > now.Requests || before.BytesIn > now.BytesIn {
		before = &noTotals
	}
	per := func(now, before uint64) float64 { return float64(now-min(before, now)) / elapsed.Seconds() }
	p := document.Pace{
		Requests: per(now.Requests, before.Requests), Failed: per(now.Failed(), before.Failed()),
		BytesIn: per(now.BytesIn, before.BytesIn), BytesOut: per(now.BytesOut, before.BytesOut),
		Responses: statusClasses(func(class int) float64 { return per(now.Status[class], before.Status[class]) }),
	}
	for f := plan.ConnectRefused; f <= plan.ServerTimeout; f++ {
		p.ServerFailed += per(now.Failures[f], before.Failures[f])
	}
	if t := now.Times[span]; t != nil {
		recent := *t
		if b := before.Times[span]; b != nil {
			recent = t.Since(b)
		}
		p.P50Ms, p.P99Ms = millis(recent.Quantile(0.5)), millis(recent.Quantile(0.99))
	}
	return p
}

// statusClasses has the value of each class of status, by its first digit.
func statusClasses(of func(class int) float64) document.StatusClasses {
	return document.StatusClasses{Status2xx: of(2), Status3xx: of(3), Status4xx: of(4), Status5xx: of(5)}
}

// dropAlarmFor is how long the alarm about dropped lines of the access log lasts.
const dropAlarmFor = time.Minute

// dropMeter records when a count of dropped lines last grew. Its zero value is ready for use.
type dropMeter struct {
	mu sync.Mutex
	// mu guards the following.
	count uint64
	at    time.Time
}

// recent records count, and reports whether it has grown within dropAlarmFor.
func (d *dropMeter) recent(count uint64, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if count > d.count {
		d.count, d.at = count, now
	}
	return d.count > 0 && now.Sub(d.at) < dropAlarmFor
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
