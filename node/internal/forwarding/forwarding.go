// Package forwarding has the kernel forward the frontends with forwarding = "nat" or "direct".
//
// It turns the engine's plan into the tables of internal/network/director/forward, removes connections that
// are over, and copies the others to the other nodes. The one rule: what the kernel cannot forward,
// the engine serves as a proxy with the same guards, and an alarm gives the reason.
package forwarding

import (
	"context"
	"log/slog"
	"net"
	"reflect"
	"sync"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const (
	// reviewEvery is how often routes, addresses and attachments are compared with the host's.
	reviewEvery = 5 * time.Second
	// reloadEvery is the pause after the kernel has refused the program.
	reloadEvery = time.Minute
)

// Options are the inputs of a Forwarder.
type Options struct {
	Log    *slog.Logger
	Dir    string                   // It has the record of the attached program. It is made if needed.
	Plans  *watch.Value[*plan.Plan] // It is set again when servers or lists change.
	Engine Engine                   // It is nil in a simulation.

	Successor bool     // This process follows another one in an upgrade.
	Cluster   *Cluster // It is nil for a process without a cluster.
}

// Cluster is what a node of a cluster adds to the Options.
type Cluster struct {
	Node     string
	Views    *watch.Value[*state.View]
	Guard    *watch.Value[vip.State]
	Listener net.Listener // It accepts the nodes that subscribe to this one's connections.
	NodeOf   func(net.Conn) string
	Dial     feed.Dial
}

// Forwarder runs the kernel's forwarding on one host. Any goroutine may call its methods.
type Forwarder struct {
	// Immutable.
	opts Options

	tables   watch.Value[*forward.Tables] // It is nil until a frontend needs the program.
	current  watch.Value[*applied]        // It is nil until the first Sync.
	census   watch.Value[*census]
	recount  watch.Value[struct{}] // Setting it starts a sweep.
	replicas replicator

	counted map[forward.CounterKey]forward.Counters // Outcomes owns it.

	faults watch.Value[faults]
	stuck  watch.Value[map[uint64]stuckClient] // by frontend

	// mu guards the following, and the methods of the tables that need one caller.
	mu        sync.Mutex
	plan      *plan.Plan      // It was applied last.
	unchanged <-chan struct{} // It is closed when the plan has changed since it was applied.
	links     map[int]bool    // The program is attached to them.
	loadError error
	loadedAt  time.Time
	clean     bool // No former process has left its program attached.
	released  bool
}

// New returns a Forwarder that changes nothing in the kernel before the first Sync.
func New(o Options) *Forwarder {
	f := &Forwarder{opts: o, links: map[int]bool{}}
	f.replicas.Forwarder = f
	f.census.Set(&census{})
	if o.Successor && forward.Attached(o.Dir) {
		f.load() // The predecessor has the tables, and may end soon after the upgrade.
	}
	return f
}

// Sync returns when the kernel has the newest plan.
func (f *Forwarder) Sync() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unchanged != nil {
		select {
		case <-f.unchanged:
		default:
			return
		}
	}
	f.apply()
}

// Run follows the plan, the addresses and the other nodes until ctx ends. The program goes on
// afterwards, until Close.
func (f *Forwarder) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { f.sweepUntil(ctx) })
	wg.Go(func() { f.watchUntil(ctx) })
	wg.Go(func() { f.passOversize(ctx) })
	if f.opts.Cluster != nil {
		wg.Go(func() { f.replicas.run(ctx) })
	}
	var review <-chan time.Time
	for {
		_, planned := f.opts.Plans.Watch()
		f.Sync()
		var guarded, viewed <-chan struct{}
		if f.current.Get().needed() {
			if review == nil {
				review = time.After(reviewEvery)
			}
			if c := f.opts.Cluster; c != nil {
				_, guarded = c.Guard.Watch()
				_, viewed = c.Views.Watch()
				if !reflect.DeepEqual(c.places(), f.current.Get().places) {
					f.follow()
				}
			}
		}
		select {
		case <-planned:
		case <-guarded:
		case <-viewed:
		case <-review:
			review = nil
			f.review()
		case <-ctx.Done():
			return nil
		}
	}
}

func (f *Forwarder) review() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.apply()
}

// follow is review after an address has moved. If it has come here, its packets are waiting.
func (f *Forwarder) follow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if t := f.tables.Get(); t != nil && !f.released {
		t.EndTransit()
	}
	f.apply()
}

// Release leaves the program and its connections to the successor in an upgrade. Run has returned.
func (f *Forwarder) Release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.released = true
}

// Close detaches the program, unless it was released. Run has returned.
func (f *Forwarder) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.released && f.clean {
		f.detach()
	}
	if t := f.tables.Get(); t != nil {
		f.tables.Set(nil)
		t.Close()
	}
	f.released = true
}
