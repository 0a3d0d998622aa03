package arrival

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Options are the inputs of a Watcher.
type Options struct {
	Node  string
	Log   *slog.Logger
	Views *watch.Value[*state.View]
	Guard *watch.Value[vip.State]

	// Clients returns what each frontend has counted.
	Clients  func() map[string]vipstate.Clients
	Outcomes Outcomes
	// Report returns the report of another node, or nil.
	Report func(ctx context.Context, node string) *document.NodeReport
	// MayHold reports whether the leader would leave a VIP on this node.
	MayHold func(vip string) bool
	Propose func(context.Context, state.Command) error
}

// Outcomes is what the clients of this node have got. *monitor.Monitor is one.
type Outcomes interface {
	Recent(frontends []string, since time.Time) outcome.Tally
}

// Watcher is one node's record of the clients of its addresses. Any goroutine may call its methods.
type Watcher struct {
	Options

	mu sync.Mutex
	// mu guards the following.
	conf       *config.Config
	meters     map[string]*meter    // by VIP
	unfollowed map[move]*unfollowed // with an alarm
}

// New returns a Watcher that does nothing yet.
func New(o Options) *Watcher {
	return &Watcher{Options: o, meters: map[string]*meter{}, unfollowed: map[move]*unfollowed{}}
}

// Run counts clients and judges moves until ctx ends.
func (w *Watcher) Run(ctx context.Context) error {
	var judges sync.WaitGroup
	defer judges.Wait()
	var before *state.View
	var poll watch.Timer
	for {
		view, viewChanged := w.Views.Watch()
		guard, guardChanged := w.Guard.Watch()
		if before != nil && before != view {
			for _, d := range w.departures(before, view) {
				judges.Go(func() { w.judge(ctx, d) })
			}
		}
		before = view
		var tick <-chan time.Time
		if w.sample(view, guard, false) {
			tick = poll.Again(sampleEvery)
		}
		if !watch.Next(ctx, tick, viewChanged, guardChanged) {
			return nil
		}
	}
}

// sample reads the counters if that is due, or if exact is set and a VIP still waits for its first
// client. It reports whether this node serves a VIP.
func (w *Watcher) sample(view *state.View, guard vip.State, exact bool) (serves bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if view.Config != w.conf {
		w.conf, w.meters = view.Config, metersFor(view.Config, w.meters)
	}
	now, clients := time.Now(), sync.OnceValue(w.Clients)
	for name, m := range w.meters {
		held, holds := guard.Held[name]
		_, parked := guard.Parked[name]
		if !holds && !parked && !m.spread && !now.Before(m.judged) {
			m.rest()
			continue
		}
		serves = true
		fresh := holds && held.Epoch != m.epoch
		if fresh || m.due(now) || exact && holds && !m.arrived {
			m.take(now, clients(), holds || m.spread)
		}
		if fresh {
			m.epoch, m.arrived, m.got = held.Epoch, false, now
		}
	}
	return serves
}

// Status is the Watcher's part of a node's report.
type Status struct {
	Served []document.Served
	Alarms fact.Set
}

// Status returns the current status.
func (w *Watcher) Status() (s Status) {
	view, guard := w.Views.Get(), w.Guard.Get()
	w.sample(view, guard, true)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(w.meters)) {
		m := w.meters[name]
		if m.served.IsZero() {
			continue
		}
		_, holds := guard.Held[name]
		var recent document.ServedRecently
		if holds {
			t := w.Outcomes.Recent(m.frontends, m.got)
			recent = document.ServedRecently{Counted: true, Requests: t.Attempts, Failed: t.Errors, Clients: t.Clients}
		}
		s.Served = append(s.Served, document.Served{
			VIP: name, Node: w.Node, At: m.served, Arrived: holds && m.arrived, Steady: holds && m.steady(),
			Judging: m.judging > 0, Lost: m.lost, Recent: recent,
		})
	}
	s.Alarms = w.alarms(view, time.Now())
	return s
}
