package upgrade

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// keepIdleFor is how long idle HTTP connections stay, so that their next response can ask them to
// close.
const keepIdleFor = state.DefaultDrain

// These end a former agent's connections.
var (
	errDeadline  = errors.New("the deadline of the upgrade has passed")
	errAbandoned = errors.New("the running agent has exited, or has dismissed this one")
	errStopped   = errors.New("this process was asked to stop")
)

// retirement is the life of this process after the handover.
type retirement struct {
	*Upgrader
	successor *Successor
	engine    *engine.Former // nil if the engine is not the real one

	end      context.CancelCauseFunc
	deadline watch.Value[time.Time] // zero: there is none
	stopping watch.Value[bool]      // The running agent stops.
	settled  atomic.Bool
}

// Retire serves the established connections until they end, or until the deadline if there is one.
// Once ctx has ended, idle connections get idle and the others drain. If the running agent fails,
// Retire returns at once: the service manager learns of that only by the end of this process.
func (u *Upgrader) Retire(ctx context.Context, s *Successor, drain, idle time.Duration) {
	e, ok := u.Engine.(socketOwner)
	if !ok { // A witness has no connections.
		s.conn.Close()
		return
	}
	serving, end := context.WithCancelCause(context.WithoutCancel(ctx))
	defer end(nil)
	defer context.AfterFunc(ctx, func() { time.AfterFunc(idle, func() { end(errStopped) }) })()
	s.isMain.Store(ctx.Err() == nil)
	r := &retirement{Upgrader: u, successor: s, end: end}
	if s.drain > 0 {
		r.endBy(time.Now().Add(s.drain))
	}

	running, exit := context.WithCancel(context.WithoutCancel(ctx))
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer s.conn.Close()
	defer exit()
	if real, ok := u.Engine.(*engine.Engine); ok {
		r.engine = real.Former()
		tasks.Go(func() { r.listen(running) })
		tasks.Go(func() { r.settle(running) })
	}
	tasks.Go(func() { r.forwardSticky(running) })
	tasks.Go(func() { r.watchEnd(running) })

	if err := e.Retire(serving); err != nil {
		u.Log.Info("closing remaining connections", "why", err)
	}
	rest := time.Second // Many connections end within a moment.
	if errors.Is(context.Cause(serving), errAbandoned) {
		rest = 0
	} else if ctx.Err() != nil {
		rest = max(rest, drain-idle)
	}
	last, enough := context.WithTimeout(context.Background(), rest)
	defer enough()
	_ = u.Engine.Drain(last) // What is left ends with the process.
	u.Log.Info("previous agent exiting")
}

func (r *retirement) endBy(at time.Time) {
	r.deadline.Update(func(was time.Time) time.Time {
		if was.IsZero() || at.Before(was) {
			return at
		}
		return was
	})
}

// nodeStops closes idle connections, and has this process exit promptly after the last other one.
func (r *retirement) nodeStops() { r.stopping.Set(true) }

// watchEnd ends the retirement at the deadline. The exit of the successor says nothing, because it
// may have been upgraded itself.
func (r *retirement) watchEnd(ctx context.Context) {
	for {
		at, changed := r.deadline.Watch()
		select {
		case <-changed:
		case <-watch.At(at):
			r.end(errDeadline)
			return
		case <-ctx.Done():
			return
		}
	}
}

// settle gives up what long sessions do not need, after settleAfter or when the node stops.
func (r *retirement) settle(ctx context.Context) {
	polite, enough := context.WithTimeout(ctx, r.settleAfter)
	defer enough()
	if _, err := r.stopping.Wait(polite, func(stops bool) bool { return stops }); err != nil && ctx.Err() == nil {
		r.engine.Settle()
		r.settled.Store(true)
		_, _ = r.stopping.Wait(ctx, func(stops bool) bool { return stops })
	}
	if ctx.Err() == nil && r.engine.Drain(ctx) == nil {
		r.end(nil)
	}
}

// listen obeys the running agent, whichever process that is by now, until the socket closes.
func (r *retirement) listen(ctx context.Context) {
	s := r.successor
	_ = s.conn.SetReadDeadline(time.Time{})
	// FenceAt acts only before a loop's next event, and an idle session may hold locks.
	lapse := time.AfterFunc(time.Hour, r.fenceAll)
	lapse.Stop()
	defer lapse.Stop()
	var streams orderStreams
	defer streams.close()
	for {
		var m toAgent
		fds, err := receive(s.conn, &m)
		if err != nil {
			break
		}
		if m.Attach && len(fds) == 1 {
			streams.replace(os.NewFile(uintptr(fds[0]), "orders"), r.obey)
		} else {
			engine.Sockets{FDs: fds}.Close()
		}
		if m.Lease != nil {
			at := m.Lease.time()
			lapse.Stop()
			if !at.IsZero() {
				lapse.Reset(time.Until(at))
			}
			r.engine.FenceAt(at)
		}
		if m.Fence != "" {
			r.engine.Fence(m.Fence)
			_ = send(s.conn, toSuccessor{Fenced: m.Fence}) // A successor that misses it kills this process.
		}
	}
	if ctx.Err() == nil {
		r.end(errAbandoned)
	}
}

// fenceAll closes the connections of all backends with balance = "single".
func (r *retirement) fenceAll() {
	r.engine.FenceAt(time.Now()) // This includes backends that were renamed.
	if p := r.engine.Plans().Get(); p != nil {
		for _, b := range p.Backends {
			if b.Balance == config.Single {
				r.engine.Fence(b.Name)
			}
		}
	}
}

// stickyBatch is how many sticky entries go into one packet.
const stickyBatch = 500

// forwardSticky sends the running agent the backlog of sticky entries, and those that are learned
// here after the log was closed. A settled engine learns none.
func (r *retirement) forwardSticky(ctx context.Context) {
	tables := r.Machine.Tables()
	backlog := tables.Backlog()
	forward := func(batch []byte) bool { return send(r.successor.conn, toSuccessor{Learned: batch}) == nil }
	for last := false; !last; {
		last = r.settled.Load()
		for batch := backlog.Oldest(stickyBatch); batch != nil; batch = backlog.Oldest(stickyBatch) {
			if !forward(batch) {
				return
			}
			backlog.Remove(batch)
		}
		for tables.Pending() > 0 {
			batch, entries := tables.Drain(stickyBatch)
			if entries == 0 {
				break
			}
			if !forward(batch) {
				tables.Abandon(batch)
				return
			}
		}
		if !watch.Next(ctx, time.After(100*time.Millisecond)) {
			return
		}
	}
}
