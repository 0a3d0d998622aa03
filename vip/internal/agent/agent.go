// Package agent is the node's end of its guard. It holds no address and decides nothing about one.
package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/base/privsep"
	"github.com/skeinlb/skein/internal/base/sandbox"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/vip/internal/control"
	"github.com/skeinlb/skein/vip/internal/model"
)

// Options say how an Agent finds or starts its guard.
type Options struct {
	Dir    string          // where a guard that we start writes guard.log
	Binary string          // what to start; empty: /proc/self/exe
	Args   []string        // its arguments; empty: "guard"
	Env    []string        // added to its environment
	Wait   time.Duration   // for a guard that a service manager starts, before we start one
	When   <-chan struct{} // not before this is closed, the guard is looked for; nil: at once
	Log    *slog.Logger

	// Colocated means that other members run on this machine. The agent then uses no guard.
	Colocated bool
}

// Agent is the node's end of its guard. It keeps a guard running, tells it what is wanted and publishes what it does. Any
// goroutine may call any method.
type Agent struct {
	opts  Options
	page  *control.Page
	state watch.Value[model.State]

	silence silence // Only run uses it.

	notes        control.Mailbox
	carriesNotes atomic.Bool // The guard that was greeted last does.

	stop context.CancelFunc
	done chan struct{}
	wake chan struct{} // capacity 1: something below is new

	mu sync.Mutex
	// mu guards the following, the newest of what the guard shall know.
	wanted   *model.Setup
	capacity model.Capacity // of the guard that was greeted last
	left     leftOut
	setup    *model.Setup // as much of wanted as the guard can take
	setupN   uint64       // counts Updates
	fit      control.Fit
	fitN     uint64
	drained  map[string]model.Epoch
	yield    control.Yield
	yieldN   uint64
	renewal  *renewal
	parting  *control.ToGuard // last words; no more after them
	partings chan struct{}
}

// Start finds the guard of this network namespace, or starts one, and keeps at it until Close. It returns at once;
// State tells how it goes.
func Start(opts Options) (*Agent, error) {
	if opts.Log == nil {
		return nil, errors.New("start guard: no logger")
	}
	if opts.Binary == "" {
		opts.Binary = "/proc/self/exe"
	}
	if len(opts.Args) == 0 {
		opts.Args = []string{"guard"}
	}
	p, err := control.NewPage()
	if err != nil {
		return nil, err
	}
	p.PostSentinels()
	ctx, cancel := context.WithCancel(context.Background())
	a := &Agent{capacity: model.OwnFormats().Capacity(), opts: opts, page: p, stop: cancel, done: make(chan struct{}), wake: make(chan struct{}, 1), partings: make(chan struct{})}
	a.state.Set(model.State{Problem: "the guard has not responded yet"})
	go a.run(ctx)
	return a, nil
}

// State publishes what the guard sees and does.
func (a *Agent) State() *watch.Value[model.State] { return &a.state }

// Progress returns n words of the shared page, one for each loop. A loop stores something new in its word at least every 200 ms,
// a counter or a time, and Parked while it is idle or has ended. A word that stays the same is a hung loop, and costs the node its
// addresses.
func (a *Agent) Progress(n int) []*atomic.Uint64 {
	return a.page.Loops(n)
}

// SetOverloaded says whether clients make this process short of memory. It then stalls to collect
// garbage, so the guard waits longer before it takes a stall for a hang.
func (a *Agent) SetOverloaded(is bool) {
	v := uint64(0)
	if is {
		v = 1
	}
	a.page.Word(control.LineShort).Store(v)
}

// SetFit says whether this node may hold addresses, and if not, why not.
func (a *Agent) SetFit(ok bool, reason string) {
	v := uint64(0)
	if ok {
		v = 1
	}
	a.page.Word(control.LineFit).Store(v)
	a.mu.Lock()
	a.fit, a.fitN = control.Fit{Fit: ok, Reason: reason}, a.fitN+1
	a.mu.Unlock()
	a.poke()
}

// Update tells the guard what is wanted from now on. If the guard cannot take all of it, it gets
// what it can run, with the new placements; the error and State.Problem report what is not in force.
func (a *Agent) Update(s model.Setup) error {
	a.mu.Lock()
	a.wanted = &s
	err := a.refit()
	a.mu.Unlock()
	a.poke()
	if err != nil {
		return fmt.Errorf("guard setup: %w", err)
	}
	return nil
}

// refit makes the setup for the guard of what is wanted. The caller holds mu.
func (a *Agent) refit() error {
	if a.wanted == nil {
		return nil
	}
	fitted, err := a.wanted.Fit(a.capacity, a.setup)
	a.left = leftOut{}
	if err != nil {
		a.left = leftOutOf(a.wanted, fitted, err)
	}
	if fitted != nil {
		a.setup, a.setupN = fitted, a.setupN+1
	} else {
		a.state.Update(func(s model.State) model.State { s.Problem = err.Error(); return s })
	}
	return err
}

// leftOut is what the guard was not given of a setup.
type leftOut struct {
	why  string
	vips map[string]string // each with the reason, as State.Unable has it
}

func leftOutOf(wanted, fitted *model.Setup, why error) leftOut {
	l := leftOut{why: why.Error(), vips: map[string]string{}}
	for _, v := range wanted.VIPs {
		l.vips[v.Name] = model.LeftOut
	}
	if fitted != nil {
		for _, v := range fitted.VIPs {
			delete(l.vips, v.Name)
		}
	}
	return l
}

// Drained says that nothing is left of what a parked VIP had established when it was held at that epoch.
func (a *Agent) Drained(vip string, e model.Epoch) {
	a.mu.Lock()
	if a.drained == nil {
		a.drained = map[string]model.Epoch{}
	}
	a.drained[vip] = e
	a.mu.Unlock()
	a.poke()
}

// Close releases every address, ends the guard and waits for both.
func (a *Agent) Close() { a.part(&control.ToGuard{Quit: true}) }

// Yield tells the guard to serve another agent, on this host and of this user, as soon as it comes: what is held stays held, and the
// successor has grace to say how it is. Until it comes everything stays as it is; when it has, this agent hears no more. A zero grace
// takes it back.
func (a *Agent) Yield(grace time.Duration) {
	a.mu.Lock()
	a.yield, a.yieldN = control.Yield{Grace: grace}, a.yieldN+1
	a.mu.Unlock()
	a.poke()
}

func (a *Agent) part(words *control.ToGuard) {
	a.mu.Lock()
	first := a.parting == nil
	if first {
		a.parting = words
	}
	a.mu.Unlock()
	if first {
		a.poke()
		t := time.NewTimer(control.PartingMost + time.Second)
		defer t.Stop()
		select {
		case <-a.partings:
		case <-a.done:
		case <-t.C:
		}
	}
	a.stop()
	<-a.done
}

func (a *Agent) poke() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// run keeps one conversation after another until ctx ends.
func (a *Agent) run(ctx context.Context) {
	defer close(a.done)
	defer unix.Close(a.page.FD) // the mapping stays: loops may stamp for a moment longer than the agent lives
	var stamps sync.WaitGroup
	stamps.Go(func() { a.stamp(ctx) })
	defer stamps.Wait()
	defer a.stop() // Otherwise part would wait in vain for a guard that this agent has lost.
	if a.opts.When != nil {
		select {
		case <-a.opts.When:
		case <-ctx.Done():
			return
		}
	}
	last := ""
	for ctx.Err() == nil {
		err := a.converse(ctx)
		a.endRenewal(err)
		if ctx.Err() != nil || a.leaving() {
			return
		}
		if a.succeeded() {
			a.state.Update(func(s model.State) model.State {
				s.Connected, s.Problem, s.Held = false, "the guard now serves the new agent, which has taken over from this one", nil
				return s
			})
			// The guard may have died instead. Then the upgrade can fail, and Yield is taken back.
			for a.succeeded() {
				select {
				case <-a.wake:
				case <-ctx.Done():
				}
				if ctx.Err() != nil || a.leaving() {
					return
				}
			}
		}
		_, isImpossible := errors.AsType[impossible](err)
		switch {
		case err.Error() == last:
		case isImpossible: // An alarm follows if the cluster has a VIP.
			a.opts.Log.Info("running without a guard, which only VIPs need", "why", err)
		default:
			a.opts.Log.Error("lost the connection to the guard", "err", err)
		}
		last = err.Error()
		a.state.Update(func(s model.State) model.State {
			s.Connected, s.Problem, s.Unknown, s.Held = false, err.Error(), "", nil
			s.Impossible = isImpossible
			return s
		})
		select {
		case <-time.After(control.RetryEvery):
		case <-ctx.Done():
		}
	}
}

// impossible is a reason for which this agent cannot start a guard at all.
type impossible struct{ error }

func (a *Agent) leaving() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.parting != nil
}

// succeeded reports whether the end of a conversation is what was asked for.
func (a *Agent) succeeded() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.yield.Grace > 0
}

// stamp writes the agent's own sign of life. It shows the guard a stopped process even when no loop runs. It comes at the moments of
// watch.Again, for which the process wakes up anyway.
func (a *Agent) stamp(ctx context.Context) {
	var poll watch.Timer
	for {
		a.page.Word(control.LineAgent).Add(1)
		select {
		case <-poll.Again(control.StampEvery):
		case <-ctx.Done():
			return
		}
	}
}

// converse connects to a guard, starting one if need be, and talks until one side ends it. The error is never nil.
func (a *Agent) converse(ctx context.Context) error {
	conn, err := a.connect(ctx)
	if err != nil {
		return err
	}
	var writer sync.WaitGroup
	ended := make(chan struct{})
	defer writer.Wait()
	defer close(ended)
	defer control.EndFirst(conn)()
	defer conn.Close()
	stopped := context.AfterFunc(ctx, func() { conn.Close() })
	defer stopped()
	last := a.state.Get()
	writer.Go(func() { a.write(conn, last, ended) })

	buf := make([]byte, control.MaxPacket)
	for {
		if a.state.Get().Connected { // A guard reports only once it has a setup.
			conn.SetReadDeadline(time.Now().Add(reportWait))
		}
		n, err := conn.Read(buf)
		if hung := a.silence.note(err); hung != nil {
			return hung
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			continue
		}
		if err != nil || n == 0 {
			return fmt.Errorf("the guard closed the connection: %w", cmp.Or(err, io.EOF))
		}
		if err := a.hear(buf[:n]); err != nil {
			return err
		}
	}
}

// hear takes a packet of the guard. What this version does not know of it, it passes over: a guard reports, and nothing hangs on
// what nobody here knows.
func (a *Agent) hear(b []byte) error {
	if from, n, ok := control.ParseNote(b); ok {
		a.notes.Deliver(from, n)
		return nil
	}
	m, _, err := control.Decode[control.ToAgent](b)
	if err != nil {
		return fmt.Errorf("read from guard: %w", err)
	}
	a.mu.Lock()
	left := a.left
	a.mu.Unlock()
	switch {
	case m.Welcome != nil: // The guard has replaced its program.
		a.adapt(*m.Welcome)
		a.poke()
		a.endRenewal(nil)
	case m.NotRenewed != "":
		a.endRenewal(RenewalRefused(m.NotRenewed))
	case m.State != nil:
		s := m.State.At(time.Now())
		if len(left.vips) > 0 {
			unable := maps.Clone(left.vips)
			maps.Copy(unable, s.Unable)
			s.Unable = unable
		}
		a.state.Update(func(old model.State) model.State {
			s.Connected, s.Problem, s.Unknown = true, old.Problem, old.Unknown
			if !old.Connected {
				s.Problem = left.why
			}
			if s.Explain == nil { // of many VIPs, not every report has them
				s.Explain = old.Explain
			}
			return s
		})
	case m.Problem != "" || m.Taken:
		a.state.Update(func(s model.State) model.State {
			s.Problem, s.Unknown = cmp.Or(m.Problem, left.why), m.Unknown
			return s
		})
	case m.Unknown != "":
		a.state.Update(func(s model.State) model.State { s.Unknown = m.Unknown; return s })
	}
	return nil
}

// write sends what is new, the newest only, until the conversation has ended or the last words are said.
// last is the report of the guard before this one.
func (a *Agent) write(conn *net.UnixConn, last model.State, ended <-chan struct{}) {
	var setupN, fitN, yieldN uint64
	send := func(m control.ToGuard) bool {
		b, err := control.Encode(m)
		if err != nil {
			a.opts.Log.Error("cannot decode a message from the guard", "err", err)
			return true
		}
		if _, err := conn.Write(b); err != nil {
			conn.Close()
			return false
		}
		return true
	}
	for {
		a.mu.Lock()
		setup, fit, parting := a.setup, a.fit, a.parting
		newSetup, newFit := a.setupN != setupN, a.fitN != fitN
		if setupN == 0 {
			setup = setup.Recalling(last)
		}
		setupN, fitN = a.setupN, a.fitN
		// It is sent once, because a node without quorum can park a VIP at the same epoch again.
		drained := a.drained
		a.drained = nil
		making, newYield := a.yield, a.yieldN != yieldN
		yieldN = a.yieldN
		a.mu.Unlock()
		if newFit && !send(control.ToGuard{Fit: &fit}) {
			return
		}
		if newSetup && parting == nil && !send(control.ToGuard{Setup: setup}) {
			return
		}
		if drained != nil && !send(control.ToGuard{Drained: drained}) {
			return
		}
		if newYield && !send(control.ToGuard{Yield: &making}) {
			return
		}
		if r := a.takeRenewal(); r != nil && !send(control.ToGuard{Renew: r}) {
			return
		}
		a.writeNotes(conn)
		if parting != nil {
			if send(*parting) {
				select {
				case <-ended: // the guard has released and closed its end
				case <-time.After(control.PartingMost):
				}
			}
			close(a.partings)
			return
		}
		select {
		case <-a.wake:
		case <-ended:
			a.poke() // what woke us may be for the next conversation
			return
		}
	}
}

// connect returns a guard's socket after hello and welcome. A guard of another protocol is asked to end and replaced.
func (a *Agent) connect(ctx context.Context) (*net.UnixConn, error) {
	if a.opts.Colocated {
		return nil, impossible{errors.New("several members share this machine, which can have only one guard")}
	}
	begin := time.Now()
	deadline := begin.Add(a.opts.Wait + control.StartMost)
	started, exited := false, make(chan error, 1)
	var other error // there is a guard of another protocol
	for {
		conn, welcome, err := control.Greet(a.page)
		switch hung := a.silence.note(err); {
		case hung != nil:
			return nil, hung
		case err == nil:
			a.adapt(welcome)
			return conn, nil
		case errors.Is(err, control.ErrProtocol):
			if other == nil {
				a.opts.Log.Info("guard replaced", "why", err)
			}
			other = err
		case !errors.Is(err, unix.ECONNREFUSED) && !errors.Is(err, unix.ENOENT):
			return nil, err
		case !started && time.Since(begin) >= a.opts.Wait:
			if err := sandbox.CheckNetworkRights(); err != nil { // Each guard would log that, and end.
				return nil, impossible{err}
			}
			if err := a.spawn(exited); err != nil {
				return nil, err
			}
			started = true
		}
		if time.Now().After(deadline) && other != nil {
			return nil, other
		}
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("no guard answered within %v; see %s", a.opts.Wait+control.StartMost, a.logName())
		}
		select {
		case err := <-exited:
			return nil, fmt.Errorf("the guard exited immediately (%w); see %s", err, a.logName())
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// adapt makes the setup anew for the guard that has sent w.
func (a *Agent) adapt(w control.Welcome) {
	a.carriesNotes.Store(w.Notes)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.capacity = w.Reads.Capacity()
	_ = a.refit() // State.Problem reports it
}

func (a *Agent) logPath() string { return filepath.Join(a.opts.Dir, "guard.log") }

func (a *Agent) logName() string {
	if sandbox.MainProcess() {
		return "the container's log"
	}
	return a.logPath()
}

// spawn starts a guard in a session of its own: it outlives us, to say that we died and to go on granting.
func (a *Agent) spawn(exited chan<- error) error {
	if st, err := os.Stat(a.logPath()); err == nil && st.Size() > 1<<20 {
		os.Rename(a.logPath(), a.logPath()+".1")
	}
	cmd := exec.Command(a.opts.Binary, a.opts.Args...)
	cmd.Env = append(os.Environ(), a.opts.Env...)
	cmd.Dir = "/"
	if sandbox.MainProcess() { // This guard cannot outlive the reader of the agent's log.
		cmd.Stderr = os.Stderr
	} else if out, err := os.OpenFile(a.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640); err != nil {
		a.opts.Log.Warn("the guard starts without its log", "err", err)
	} else {
		defer out.Close()
		cmd.Stdout, cmd.Stderr = out, out
	}
	if privsep.Parent() != nil {
		log, _ := cmd.Stderr.(*os.File)
		return a.spawnByParent(log, exited)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start guard: %w", err)
	}
	a.opts.Log.Info("guard process spawned", "pid", cmd.Process.Pid)
	go func() { // ends with the guard, which may be after us
		err := cmd.Wait()
		if err == nil {
			err = errors.New("exit status 0")
		}
		exited <- err
	}()
	return nil
}
