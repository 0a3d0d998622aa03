package haproxy

import (
	"maps"
	"math"
	"sync"
	"time"

	"github.com/skeinlb/skein/engine/plan"
)

// recent derives rates and mean times from the counts of earlier readings, so that nothing has to
// be counted while no tool asks. Its zero value is ready.
type recent struct {
	mu   sync.Mutex
	rows map[rowKey]*windows
}

// A window reaches from its older reading to now. It moves on when the newer one is far enough back.
type windows struct{ rate, mean [2]reading }

type reading struct {
	at                 time.Time
	sessions, requests int64
	times              [plan.NumSpans]time.Duration
}

// meanOf is the number of requests over which HAProxy averages times.
const meanOf = 1024

var timeColumns = map[plan.Span]string{plan.SpanQueue: "qtime", plan.SpanConnect: "ctime", plan.SpanResponse: "rtime", plan.SpanTotal: "ttime"}

// add sets the rates and mean times of the rows. All counts were 0 at started. If these are all
// rows, it forgets the others.
func (h *recent) add(rows []*row, now, started time.Time, all bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	kept := h.rows
	if all || kept == nil {
		kept = make(map[rowKey]*windows, len(rows))
	} else if len(rows) > 0 { // The servers of a proxy come and go.
		present := map[rowKey]bool{}
		for _, r := range rows {
			present[r.rowKey] = true
		}
		maps.DeleteFunc(kept, func(k rowKey, _ *windows) bool { return k.proxy == rows[0].proxy && !present[k] })
	}
	for _, r := range rows {
		if _, counted := r.counts["stot"]; !counted {
			continue
		}
		is, w := reading{now, r.counts["stot"], r.counts["req_tot"], r.times}, h.rows[r.rowKey]
		if w == nil || is.sessions < w.rate[1].sessions {
			w = &windows{rate: [2]reading{{at: started}, {at: started}}}
		}
		kept[r.rowKey] = w
		if now.Sub(w.rate[1].at) >= time.Second {
			w.rate = [2]reading{w.rate[1], is}
		}
		if is.sessions-w.mean[1].sessions >= meanOf {
			w.mean = [2]reading{w.mean[1], is}
		}
		perSecond := func(n int64) int64 { return int64(math.Round(float64(n) / max(now.Sub(w.rate[0].at).Seconds(), 1))) }
		r.counts["rate"] = perSecond(is.sessions - w.rate[0].sessions)
		if r.kind == frontendRow {
			r.counts["conn_rate"], r.counts["req_rate"] = r.counts["rate"], perSecond(is.requests-w.rate[0].requests)
		}
		for span, column := range timeColumns {
			if n := is.sessions - w.mean[0].sessions; n > 0 && is.times[span] > 0 {
				r.counts[column] = (is.times[span] - w.mean[0].times[span]).Milliseconds() / n
			}
		}
	}
	h.rows = kept
}
