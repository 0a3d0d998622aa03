package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
)

const (
	// fenceWithin is how long a former agent gets to close the connections of a backend.
	fenceWithin = 2 * time.Second
	// surveyWithin is how long a listing waits for former agents. It then goes on without them.
	surveyWithin = 2 * time.Second
	// emptyExitsWithin is the time in which a predecessor without connections exits. Only after it
	// is it known that there are too many former agents.
	emptyExitsWithin = 2 * time.Second
	// deadlineSlack covers the way of an order, and the rounding of the deadline in its answer.
	deadlineSlack = 2 * time.Second
	// hangShownFor is how long the alarm lasts after a former agent was killed.
	hangShownFor = time.Hour
)

// Formers are the former agents of this host, which still serve connections from before an
// upgrade. Each has a socket to the running agent alone, and an upgrade hands those sockets over.
// So none depends on another, and each exits when its socket closes.
//
// Any goroutine may call its methods. Those that do not say otherwise return at once.
type Formers struct {
	log *slog.Logger

	all      watch.Value[[]*former] // The oldest comes first.
	awaited  watch.Value[bool]      // A predecessor exists, and is not yet among all.
	standing watch.Value[standing]
	lease    watch.Value[*lease] // nil until FenceAt is called
	hang     watch.Value[hang]   // the last one

	hangsAfter int // So many seconds without an answer are a hang.
}

// standing has the orders that hold for all former agents. A counter grows with each repetition.
type standing struct {
	examinations, reopenings uint64
	doubts                   []engine.Doubt
	stop, outdated           bool
	deadline                 time.Time
}

// hang describes a former agent that was killed.
type hang struct {
	at      time.Time
	pid     int
	clients int64
}

// NewFormers returns the former agents of a process. A successor gets them when it takes over.
func NewFormers(log *slog.Logger, successor bool) *Formers {
	g := &Formers{log: log, hangsAfter: 20}
	g.awaited.Set(successor)
	return g
}

// adopt begins to direct the agents, and dismisses the oldest if they are too many. The engine is
// nil on a witness.
func (g *Formers) adopt(agents []*former, e *engine.Engine, drain time.Duration) {
	if drain > 0 {
		g.update(func(s *standing) { s.deadline = time.Now().Add(drain) })
	}
	g.all.Set(agents)
	g.awaited.Set(false)
	for _, f := range agents {
		f.start(g, e)
	}
	if len(agents) > document.MaxFormerAgents {
		time.AfterFunc(emptyExitsWithin, g.dismissOldest)
	}
}

// CloseIdle has the agents serve no further request, because their rules are outdated.
func (g *Formers) CloseIdle() { g.update(func(s *standing) { s.outdated = true }) }

func (g *Formers) dismissOldest() {
	all := g.all.Get()
	for _, f := range all[:max(0, len(all)-document.MaxFormerAgents)] {
		g.log.Warn("too many previous agents; the oldest closes its connections", "pid", f.PID, "connections", f.state.Get().clients)
		f.dismiss()
	}
}

func (g *Formers) remove(f *former) {
	g.all.Update(func(all []*former) []*former {
		return slices.DeleteFunc(slices.Clone(all), func(o *former) bool { return o == f })
	})
}

func (g *Formers) update(change func(*standing)) {
	g.standing.Update(func(s standing) standing { change(&s); return s })
}

// release stops directing the agents, and returns their sockets for a successor. The caller closes
// those.
func (g *Formers) release() (agents []wireFormer, fds []int) {
	for _, f := range g.all.Get() {
		if fd, err := f.duplicate(); err == nil { // Otherwise it has exited, or exits next.
			agents, fds = append(agents, f.wireFormer), append(fds, fd)
		}
	}
	g.Close()
	return agents, fds
}

// Close closes this process's sockets. The agents exit, unless a successor has the sockets too.
func (g *Formers) Close() {
	g.awaited.Set(false)
	for _, f := range g.all.Get() {
		f.conn.Close()
	}
	g.all.Set(nil)
}

// Await returns when all former agents have exited, or ctx has ended.
func (g *Formers) Await(ctx context.Context) {
	_, _ = g.awaited.Wait(ctx, func(awaited bool) bool { return !awaited })
	_, _ = g.all.Wait(ctx, func(all []*former) bool { return len(all) == 0 })
}

// Stop has the agents close their idle connections, and exit after the others.
func (g *Formers) Stop() { g.update(func(s *standing) { s.stop = true }) }

// EndWithin gives the agents a deadline, unless they have an earlier one. It returns when they have
// confirmed it. An agent that takes no orders has had a deadline since its upgrade.
func (g *Formers) EndWithin(ctx context.Context, drain time.Duration) error {
	if _, err := g.awaited.Wait(ctx, func(awaited bool) bool { return !awaited }); err != nil {
		return err
	}
	at := time.Now().Add(drain)
	g.update(func(s *standing) {
		if s.deadline.IsZero() || at.Before(s.deadline) {
			s.deadline = at
		}
	})
	confirmed := func(s formerState) bool {
		return s.ended || !s.deadline.IsZero() && s.deadline.Before(at.Add(deadlineSlack))
	}
	for _, f := range g.all.Get() {
		if !f.Obeys {
			continue
		}
		if _, err := f.state.Wait(ctx, confirmed); err != nil {
			return fmt.Errorf("process %d has not confirmed the deadline: %w", f.PID, err)
		}
	}
	return nil
}

// ReopenLog passes on a rotation of the access log, whose signal only the running agent gets.
func (g *Formers) ReopenLog() { g.update(func(s *standing) { s.reopenings++ }) }

// Examine is engine.Engine.Examine.
func (g *Formers) Examine(doubts []engine.Doubt) {
	g.update(func(s *standing) { s.doubts, s.examinations = doubts, s.examinations+1 })
}

// FenceAt is engine.Engine.FenceAt. The agents keep that time also if this process hangs.
func (g *Formers) FenceAt(at time.Time) { g.lease.Set(leaseUntil(at)) }

// Fence returns when no former agent has a connection to a server of the backend. One that does not
// confirm that is killed. Calls follow one another.
func (g *Formers) Fence(ctx context.Context, backend string) error {
	if _, err := g.awaited.Wait(ctx, func(awaited bool) bool { return !awaited }); err != nil {
		return err
	}
	all := g.all.Get()
	errs := make([]error, len(all))
	var fences sync.WaitGroup
	for i, f := range all {
		fences.Go(func() { errs[i] = f.fence(ctx, backend) })
	}
	fences.Wait()
	return errors.Join(errs...)
}

// Connections lists up to most of the chosen connections of each agent, or closes them if end is
// set. It waits for surveyWithin at most.
func (g *Formers) Connections(c engine.ConnectionChoice, most int, end bool) (found []engine.Connection, count int) {
	all := g.all.Get()
	if len(all) == 0 {
		return nil, 0
	}
	ctx, cancel := context.WithTimeout(context.Background(), surveyWithin)
	defer cancel()
	answers := make([]answer, len(all))
	var surveys sync.WaitGroup
	for i, f := range all {
		surveys.Go(func() { answers[i] = f.survey(ctx, survey{Choice: c, Most: most, Close: end}) })
	}
	surveys.Wait()
	for _, a := range answers {
		found, count = append(found, a.Found...), count+a.Count
	}
	return found, count
}

// Clients returns the number of connections, which is up to a second old.
func (g *Formers) Clients() (n int64) {
	for _, f := range g.all.Get() {
		n += f.state.Get().clients
	}
	return n
}

// AddStats adds the connections and requests to the gauges of st.
func (g *Formers) AddStats(st *engine.Stats) {
	for _, f := range g.all.Get() {
		f.state.Get().load.AddTo(st)
	}
}

// MayHavePorts reports whether an agent may still have a port of HTTP/3.
func (g *Formers) MayHavePorts() bool {
	return g.awaited.Get() || slices.ContainsFunc(g.all.Get(), func(f *former) bool { return !f.state.Get().settled })
}

// report describes the agents. The predecessor is not among them before the takeover.
func (g *Formers) report() (agents []document.FormerAgent, alarms fact.Set) {
	for _, f := range g.all.Get() {
		s := f.state.Get()
		one := document.FormerAgent{PID: f.PID, Version: f.Version, Since: f.Since, Until: s.deadline}
		if s.counted {
			one.Connections = &s.clients
		}
		agents = append(agents, one)
	}
	if h := g.hang.Get(); !h.at.IsZero() && time.Since(h.at) < hangShownFor {
		alarms.Add(fact.FormerAgentKilled, "", "report it, with `skein debug bundle`; the alarm ends after an hour",
			"the previous agent (process %d) did not respond and was killed; connections lost: %d", h.pid, h.clients)
	}
	return agents, alarms
}

// lease is a time for FenceAt in CLOCK_MONOTONIC, which all processes of a host share. 0 is never.
type lease int64

func leaseUntil(at time.Time) *lease {
	if at.IsZero() {
		return new(lease)
	}
	return new(lease(monotonic() + time.Until(at)))
}

func (l lease) time() time.Time {
	if l == 0 {
		return time.Time{}
	}
	now := time.Now() // A pause between the two readings must shorten the lease, not prolong it.
	return now.Add(time.Duration(l) - monotonic())
}

func monotonic() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) // This clock always exists.
	return time.Duration(t.Nano())
}
