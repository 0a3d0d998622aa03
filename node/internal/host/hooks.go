package host

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// Hooks run programs when something has happened. Each hook runs its programs one after the other,
// in the order of the events. Any goroutine may call any method.
type Hooks struct {
	run   Runner
	ready func(config.Program) error // why a program could not run; nil: it could
	node  string
	dir   string // of their locks
	log   *slog.Logger
	all   watch.Value[[]*hook]
	life  context.Context
	rest  sync.WaitGroup
	end   context.CancelFunc

	telling sync.Mutex // It keeps events from a hook that Set is replacing, and guards now.
	now     *Now       // nil before the first Tell
}

// Failure is how the last run of a hook went wrong, or why the next one would.
type Failure struct {
	Hook  string    `json:"hook"`
	Event string    `json:"event,omitempty"` // "": it has not run yet
	Why   string    `json:"why"`
	At    time.Time `json:"at"`

	// Failures derives these from the events that are repeated.
	Retried bool   `json:"-"`
	HeldVIP string `json:"-"` // This node holds the VIP, and its program has failed more than once.
}

// NewHooks returns those of a node, which run nothing before Start and the first Tell. Their locks
// in dir let a process that follows this one wait until what it has begun is done.
func NewHooks(run Runner, ready func(config.Program) error, hooks []*config.Hook, node, dir string, log *slog.Logger) *Hooks {
	h := &Hooks{run: run, ready: ready, node: node, dir: dir, log: log}
	var all []*hook
	for _, c := range hooks {
		all = append(all, newHook(c))
	}
	h.all.Set(all)
	return h
}

// Start has them run until Close.
func (h *Hooks) Start() {
	ctx, end := context.WithCancel(context.Background())
	h.life, h.end = ctx, end
	for _, one := range h.all.Get() {
		h.rest.Go(func() { h.serve(ctx, one) })
	}
}

// Tell gives the hooks the present state, and the events that have led to it. It never waits.
func (h *Hooks) Tell(now Now, events []Event) {
	h.telling.Lock()
	defer h.telling.Unlock()
	h.now = &now
	for _, one := range h.all.Get() {
		one.tell(&now, events)
	}
}

// Close lets the hooks finish what they were told and run their programs for a stop, for as long as
// most, and ends what is left. After HandOver the node goes on: nothing runs for a stop, and a
// running program gets its whole timeout.
func (h *Hooks) Close(most time.Duration) {
	for _, one := range h.all.Get() {
		one.stop()
		most = max(most, one.close())
	}
	defer h.end()
	done := make(chan struct{})
	go func() { defer close(done); h.rest.Wait() }()
	for _, patience := range []time.Duration{most, 2 * endGrace} { // the second for what the kernel cannot end
		due := time.NewTimer(patience)
		select {
		case <-done:
			due.Stop()
			return
		case <-due.C:
			h.end()
		}
	}
}

// Failures are those of hooks whose last run went wrong, in the order of node.hcl.
func (h *Hooks) Failures() (all []Failure) {
	for _, one := range h.all.Get() {
		if f, failed := one.failure(); failed {
			all = append(all, f)
		}
	}
	return all
}

// readyEvery is how often the program of a hook is looked at that could not run.
const readyEvery = 10 * time.Second

// serve runs one hook until ctx ends or there is nothing to come.
func (h *Hooks) serve(ctx context.Context, o *hook) {
	for ctx.Err() == nil {
		hasWork, due, over := o.outlook()
		if hasWork {
			h.work(ctx, o)
			continue
		}
		if over {
			return
		}
		var again <-chan time.Time
		if h.unready(o) {
			again = time.After(readyEvery)
		}
		select {
		case <-o.more:
		case <-again:
		case <-watch.At(due):
		case <-ctx.Done():
		}
	}
}

// work runs the events that are due. It takes the lock before an event, so no event is outdated by
// the wait, and a process that has handed over has at most one, for which it holds the lock.
func (h *Hooks) work(ctx context.Context, o *hook) {
	lock := h.lock(ctx, o.name)
	defer lock.release()
	if o.inherit(lock.unfinished()) {
		lock.clear()
	}
	for ctx.Err() == nil {
		p, program, ok := o.take()
		if !ok {
			return
		}
		failure, started := h.once(ctx, o, p.Event, program)
		if left := o.finish(failure, started); left != nil {
			lock.leave(left)
		}
	}
}

// unready notes why a program of o could not run, and reports whether there is such a program. The
// operator should know that before the night in which it has to run.
func (h *Hooks) unready(o *hook) bool {
	var err error
	for _, p := range o.config().Programs() {
		err = h.ready(p)
		if err != nil {
			break
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	hasRun := o.failed != nil && o.failed.Event != ""
	switch {
	case hasRun && (err == nil || len(o.retried()) > 0):
		return false
	case err == nil:
		o.failed = nil
		return false
	case o.failed == nil:
		h.log.Warn("hook could not run", "hook", o.name, "err", err)
	}
	o.failed = &Failure{Hook: o.name, Why: err.Error(), At: time.Now()}
	return true
}

// once runs a program, and returns nil if it has succeeded.
func (h *Hooks) once(ctx context.Context, o *hook, e Event, program config.Program) (f *Failure, started bool) {
	log := h.log.With("hook", o.name, "event", e.String())
	begin := time.Now()
	said, err := h.run(ctx, program, e.env(h.node))
	started = !errors.Is(err, ErrNotStarted)
	if ctx.Err() != nil {
		err = errors.New("the agent exited before the hook finished")
	}
	if said != "" {
		log = log.With("said", said)
	}
	if lost := o.takeLost(); lost > 0 {
		log = log.With("left_out", lost)
	}
	if err != nil {
		log.Error("hook failed", "err", err, "command", program.Command[0])
		return &Failure{Hook: o.name, Event: e.String(), Why: explainFailure(program, said, err).Error(), At: begin}, started
	}
	log.Info("hook succeeded", "took", time.Since(begin).Round(time.Millisecond))
	return nil, true
}
