package spread

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const defaultWeight = 100

// Options are the inputs of a Spreader.
type Options struct {
	Node     *config.Node
	Reloaded *watch.Value[*config.Node] // It has the current weight.
	Log      *slog.Logger
	Views    *watch.Value[*state.View]
	Guard    *watch.Value[vip.State]
	Listener net.Listener // It accepts the peers that subscribe to this node's reports.
	Dial     feed.Dial
	Kernel   bool // It uses the kernel. A simulation does not, and its holders serve alone.

	QUICMark    [vip.QUICMark]byte
	Stopping    *watch.Value[bool]
	Objections  func() func(vip string) string // See fitness.Standings.Objection.
	Connections *watch.Value[map[string]int]   // They are by VIP; -1 means unknown.

	// Shares is an output: the VIPs whose packets the director passes on. It is nil while that
	// is not known yet.
	Shares *watch.Value[map[string]vipstate.Share]
	// Accepting is an output too: the names of the VIPs of which this node takes new flows.
	Accepting *watch.Value[[]string]
}

// Spreader is one node's part in spreading.
type Spreader struct {
	// Immutable.
	Options

	exchange exchange
	closing  watch.Value[bool] // The engine is about to close its listeners.
	closed   watch.Value[bool] // The kernel has the tables for that.
	status   watch.Value[Status]

	// Owned by Run.
	director  *director.Director // It is nil until a VIP needs it.
	openError error
	leftover  bool      // A former process has left its program attached.
	started   time.Time // It is when the guard first answered.
	vips      map[string]*sharedVIP
	liveness  map[string]*liveness
	own       report
	nextBeat  time.Time
	kernel    kernelState
	meter     handshakeMeter
}

// New returns a Spreader. In an upgrade it takes over the predecessor's maps at once, because the
// predecessor may end before Run begins.
func New(o Options) *Spreader {
	s := &Spreader{
		Options: o,
		vips:    map[string]*sharedVIP{}, liveness: map[string]*liveness{},
		own: report{Weight: cmp.Or(o.Node.Weight, defaultWeight), QUICMark: o.QUICMark},
	}
	if s.leftover = o.Kernel && director.Attached(o.Node.DataDir); s.leftover {
		s.director, s.openError = director.Open(o.Node.DataDir)
	} else {
		s.Shares.Set(map[string]vipstate.Share{})
	}
	return s
}

// Run follows the cluster until ctx ends. The kernel goes on with the last table.
func (s *Spreader) Run(ctx context.Context) error {
	if !s.Kernel {
		return nil
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.exchange.run(ctx, s.Listener, s.Dial) })
	for {
		view, viewChanged := s.Views.Watch()
		guard, guardChanged := s.Guard.Watch()
		reports, reported := s.exchange.received.Watch()
		_, stopping := s.Stopping.Watch()
		closing, closes := s.closing.Watch()
		local, reloaded := s.Reloaded.Watch()
		s.own.Weight = cmp.Or(local.Weight, defaultWeight)
		var due <-chan time.Time
		if again := s.step(time.Now(), view, guard, reports); !again.IsZero() {
			due = time.After(time.Until(again))
		}
		setIfChanged(&s.closed, closing)
		if !watch.Next(ctx, due, viewChanged, guardChanged, reported, stopping, closes, reloaded) {
			return nil
		}
	}
}

// AwaitDrained returns when no VIP has connections here any more, or when ctx ends. The engine then
// closes its listeners, so the UDP flows that are left go to other nodes.
func (s *Spreader) AwaitDrained(ctx context.Context) {
	_, _ = s.Shares.Wait(ctx, func(shares map[string]vipstate.Share) bool {
		for _, share := range shares {
			if share.Serves {
				return false
			}
		}
		return true
	})
	if s.closing.Set(true); len(s.Shares.Get()) > 0 {
		wait, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, _ = s.closed.Wait(wait, func(closed bool) bool { return closed })
	}
}

// Close releases the director after Run has returned. If no successor follows, it also takes the
// program and the routes off the host. A successor that has failed to take over leaves them.
func (s *Spreader) Close(followed bool) {
	if s.director != nil {
		s.director.Close()
	}
	if !followed && !s.started.IsZero() {
		s.remove()
	}
}
