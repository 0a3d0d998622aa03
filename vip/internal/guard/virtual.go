package guard

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/vip/internal/control"
	"github.com/skeinlb/skein/vip/internal/lease"
	"github.com/skeinlb/skein/vip/internal/link"
	"github.com/skeinlb/skein/vip/internal/model"
)

// This file is for simulations of whole clusters, and for nothing else: the program never makes a Virtual. It drives the same
// machine, codec and watch over the agent's life as the guard process does, on Go's clock instead of CLOCK_BOOTTIME and an Edge
// instead of sockets and netlink, so that it runs in a bubble of testing/synctest, where time is virtual.

// Edge is the link and the wire under a Virtual guard. Its methods are called by one goroutine and must not block.
type Edge interface {
	Send(to netip.AddrPort, heartbeat []byte)
	Put(vip string, life time.Duration)  // its addresses are on the link, for so long
	Take(vip string)                     // they are not
	Gate(vip string, life time.Duration) // the kernel answers ARP for them, for so long
}

// VirtualOptions are what a Virtual guard is made with.
type VirtualOptions struct {
	Edge     Edge
	Pair     PairEdge             // nil: it is never one of a pair, and asks the segment nothing
	Boot     func() uint64        // tells one life of the guard from another
	RealTime bool                 // as if it ran in real time
	Late     func() time.Duration // how late it wakes each time; nil: never

	// Broadcast sends a frame to the Heartbeat method of the other guards on the segment.
	Broadcast func(frame []byte)
}

// Virtual is a guard process in virtual time, and the host's part in its life: a guard that was killed is started again by its
// agent. Any goroutine may call any method but Run.
type Virtual struct {
	opts VirtualOptions
	wake chan struct{} // capacity 1: something below is new

	mu sync.Mutex
	// mu guards the following.
	inbox   [][]byte
	heard   []func()      // from the segment and the judges, see PairEdge
	agent   *VirtualAgent // nil: none
	died    *VirtualAgent // its death was not noticed yet
	paused  bool
	crashed bool
	quit    *VirtualAgent // it asked the guard to release everything and end

	linkDown atomic.Bool // It outlasts a crash of the guard.

	// Owned by Run.
	m        *lease.Machine
	codec    *lease.Codec
	msg, in  lease.Message
	wire     []byte
	setup    *model.Setup
	setupN   uint64
	served   *VirtualAgent
	reportAt int64
	reports  lease.ReportFilter
	dirty    bool
	dog      watchdog
}

// virtualInbox is how many heartbeats wait for a guard that is stopped, about what a socket's buffer holds.
const virtualInbox = 256

// NewVirtual returns a guard that has no agent and does nothing before Run.
func NewVirtual(o VirtualOptions) *Virtual {
	if o.Late == nil {
		o.Late = func() time.Duration { return 0 }
	}
	return &Virtual{opts: o, wake: make(chan struct{}, 1)}
}

// VirtualAgent is a node's handle on a Virtual guard, as Agent is on a real one.
type VirtualAgent struct {
	v     *Virtual
	state watch.Value[model.State]
	notes control.Mailbox

	// Guarded by v.mu.
	setup   *model.Setup
	setupN  uint64
	fit     control.Fit
	drained map[string]model.Epoch
	gone    bool          // dead, or has closed
	stopped int64         // when it stopped to stamp; 0: it runs
	closing chan struct{} // closed when the guard has released everything
}

// Attach is a new agent that finds the guard. One that is attached already is dead first.
func (v *Virtual) Attach() *VirtualAgent {
	a := &VirtualAgent{v: v, fit: control.Fit{Reason: "the agent has not reported the node as healthy yet"}, closing: make(chan struct{})}
	a.state.Set(model.State{Problem: "the guard has not responded yet"})
	v.mu.Lock()
	v.agent = a
	v.mu.Unlock()
	v.poke()
	return a
}

// Heartbeat is a packet that arrives. What does not fit is lost.
func (v *Virtual) Heartbeat(b []byte) {
	v.mu.Lock()
	if len(v.inbox) < virtualInbox {
		v.inbox = append(v.inbox, b)
	}
	v.mu.Unlock()
	v.poke()
}

// Pause stops the process as SIGSTOP does, and lets it run again.
func (v *Virtual) Pause(on bool) {
	v.mu.Lock()
	v.paused = on
	v.mu.Unlock()
	v.poke()
}

// Crash kills the process. Nothing is released; when there is an agent, it starts another guard.
func (v *Virtual) Crash() {
	v.mu.Lock()
	v.crashed = true
	v.mu.Unlock()
	v.poke()
}

func (v *Virtual) poke() {
	select {
	case v.wake <- struct{}{}:
	default:
	}
}

// State publishes what the guard sees and does.
func (a *VirtualAgent) State() *watch.Value[model.State] { return &a.state }

// Update tells the guard what is wanted from now on.
func (a *VirtualAgent) Update(s model.Setup) error {
	if err := s.Check(); err != nil {
		return fmt.Errorf("guard setup: %w", err)
	}
	a.change(func() { a.setup, a.setupN = &s, a.setupN+1 })
	return nil
}

// SetFit says whether this node may hold addresses, and if not, why not.
func (a *VirtualAgent) SetFit(ok bool, why string) {
	a.change(func() { a.fit = control.Fit{Fit: ok, Reason: why} })
}

// Drained says that nothing is left of what a parked VIP had established when it was held at that epoch.
func (a *VirtualAgent) Drained(vip string, e model.Epoch) {
	a.change(func() {
		next := maps.Clone(a.drained)
		if next == nil {
			next = map[string]model.Epoch{}
		}
		next[vip] = e
		a.drained = next
	})
}

// Close releases every address and ends the guard, until another agent attaches.
func (a *VirtualAgent) Close() {
	a.v.mu.Lock()
	gone := a.gone
	a.gone = true
	if !gone {
		a.v.quit = a
	}
	a.v.mu.Unlock()
	if !gone {
		a.v.poke()
		select {
		case <-a.closing:
		case <-time.After(control.PartingMost): // a guard that is stopped
		}
	}
}

// Die ends the agent as SIGKILL does. What it still says is not heard.
func (a *VirtualAgent) Die() {
	a.change(func() {
		a.gone = true
		if a.v.agent == a {
			a.v.agent, a.v.died = nil, a
		}
	})
	a.state.Update(func(s model.State) model.State { s.Connected, s.Held = false, nil; return s })
}

// Stop stops the agent's process as SIGSTOP does, as far as the guard sees it, and lets it run again.
func (a *VirtualAgent) Stop(on bool) {
	a.change(func() {
		if a.stopped = 0; on {
			a.stopped = a.v.now()
		}
	})
}

func (a *VirtualAgent) change(f func()) {
	a.v.mu.Lock()
	if !a.gone {
		f()
	}
	a.v.mu.Unlock()
	a.v.poke()
}

func (v *Virtual) now() int64 { return time.Now().UnixNano() }

// Run is the process, again and again, until ctx ends as SIGKILL ends it.
func (v *Virtual) Run(ctx context.Context) {
	v.boot()
	timer := time.NewTimer(0)
	defer timer.Stop()
	stopped := int64(0)
	for {
		due := v.due(stopped)
		timer.Reset(time.Duration(due-v.now()) + v.opts.Late())
		timely := false
		select {
		case <-timer.C:
			timely = true
		case <-v.wake:
		case <-ctx.Done():
			return
		}
		in, ok := v.gather(ctx)
		if !ok || in.crashed && !v.restart(ctx) {
			return
		}
		stopped = in.stopped
		if timely && !in.crashed {
			v.m.Woke(v.now(), v.now()-due)
		}
		if in.quit != nil {
			v.release(in.quit)
			continue
		}
		v.turn(&in)
	}
}

// due is when there is something to do next, unless somebody has something to say before.
func (v *Virtual) due(stopped int64) int64 {
	now := v.now()
	due := min(v.m.Next(), v.reportAt)
	if v.dog.penaltyUntil > now {
		due = min(due, v.dog.penaltyUntil)
	}
	if stopped > 0 && now <= stopped+v.dog.stoppedAfter() {
		due = min(due, stopped+v.dog.stoppedAfter()+1)
	}
	return max(due, now+leastWait/10)
}

// virtualInput is all that has come to a guard since it looked last.
type virtualInput struct {
	crashed bool
	quit    *VirtualAgent
	inbox   [][]byte
	heard   []func()

	agent, died *VirtualAgent
	setup       *model.Setup // of the agent, as all below
	setupN      uint64
	fit         control.Fit
	drained     map[string]model.Epoch
	stopped     int64
}

// gather takes it, as soon as the process runs. Not ok: ctx has ended.
func (v *Virtual) gather(ctx context.Context) (in virtualInput, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for v.paused {
		v.mu.Unlock()
		select {
		case <-v.wake:
		case <-ctx.Done():
		}
		v.mu.Lock()
		if ctx.Err() != nil {
			return in, false
		}
	}
	in = virtualInput{crashed: v.crashed, quit: v.quit, inbox: v.inbox, heard: v.heard, agent: v.agent, died: v.died}
	v.crashed, v.quit, v.inbox, v.heard, v.died = false, nil, nil, nil, nil
	if a := in.agent; a != nil {
		in.setup, in.setupN, in.fit, in.stopped, in.drained = a.setup, a.setupN, a.fit, a.stopped, a.drained
		a.drained = nil
	}
	return in, true
}

// turn is one of guard.loop: it hears what has come, and does what the machine decides.
func (v *Virtual) turn(in *virtualInput) {
	for _, b := range in.inbox {
		v.hear(b)
	}
	for _, f := range in.heard {
		f()
	}
	for i := range v.m.VIPs() {
		v.link(v.now(), i)
	}
	v.serve(in)
	v.passNotes(in)
	for i, vip := range v.m.VIPs() {
		if e, ok := in.drained[vip.Name]; ok {
			v.m.Drained(v.now(), i, e)
		}
	}
	v.m.Tick(v.now())
	v.act()
	v.m.TellFormer(v.now(), v.wire, v.tell)
	if now := v.now(); v.dirty || now >= v.reportAt {
		v.report(now, in.stopped > 0)
	}
}

// hear takes a packet, as guard.hearPeers does.
func (v *Virtual) hear(b []byte) {
	if v.codec == nil {
		return
	}
	if lease.IsHello(b) {
		v.m.HearHello(v.now(), virtualInterface, b)
		return
	}
	if lease.IsBid(b) {
		v.m.HearBid(v.now(), b)
		return
	}
	if lease.IsNotice(b) {
		v.m.Notice(v.now(), b)
		return
	}
	switch v.codec.Unpack(b, &v.in) {
	case "":
		v.m.Receive(v.now(), 0, &v.in)
	case lease.Incomplete:
	case lease.OtherFormat:
		v.m.HearUnread(v.now(), b)
	default:
		v.m.AnswerFormer(v.now(), b, v.wire, v.tell)
	}
}

// tell sends a notice.
func (v *Virtual) tell(to netip.AddrPort, b []byte) { v.opts.Edge.Send(to, slices.Clone(b)) }

// boot starts a life that knows nothing.
func (v *Virtual) boot() {
	v.m = lease.New(v.now(), v.opts.Boot(), v.opts.RealTime)
	v.codec, v.setup, v.setupN, v.served, v.dog, v.dirty = nil, nil, 0, nil, watchdog{}, true
}

// restart is the time without a guard after a crash. It is false when ctx ended.
func (v *Virtual) restart(ctx context.Context) bool {
	v.mu.Lock()
	a := v.agent
	v.mu.Unlock()
	if a != nil {
		a.state.Update(func(s model.State) model.State {
			s.Connected, s.Problem, s.Held = false, "the guard ended the conversation", nil
			return s
		})
	}
	select {
	case <-time.After(control.RetryEvery):
	case <-ctx.Done():
		return false
	}
	v.mu.Lock()
	v.inbox, v.heard = nil, nil // of sockets that are closed
	v.mu.Unlock()
	v.boot()
	return true
}

// serve takes what the agent says and what is to be thought of it, as guard.hearGuest and guard.watch do.
func (v *Virtual) serve(in *virtualInput) {
	now, a := v.now(), in.agent
	if in.died != nil && in.died == v.served {
		v.dog.died(now)
	}
	if a != v.served {
		v.served, v.setupN, v.dirty = a, 0, true
	}
	if in.setup != nil && in.setupN != v.setupN {
		if v.setupN == 0 {
			in.setup = in.setup.Recalling(a.state.Get())
		}
		v.setupN, v.dirty = in.setupN, true
		v.configure(now, in.setup)
	}
	stopped := a != nil && in.stopped > 0 && now > in.stopped+v.dog.stoppedAfter()
	v.m.Deserted(a == nil)
	v.m.Stalled(stopped)
	switch {
	case a == nil:
		v.m.Local(now, false, false, "it has no agent")
	case stopped:
		v.m.Local(now, false, false, agentStopped.String())
	case now < v.dog.penaltyUntil:
		v.m.Local(now, true, false, agentCrashes.String())
	default:
		v.m.Local(now, true, in.fit.Fit, in.fit.Reason)
	}
}

// configure takes a Setup over from the one before, as guard.configure does.
func (v *Virtual) configure(now int64, s *model.Setup) {
	if v.setup == nil {
		for _, c := range s.VIPs {
			v.opts.Edge.Take(c.Name) // what a former life may have left
		}
	}
	for _, o := range v.m.VIPs() {
		stays := slices.ContainsFunc(s.VIPs, func(c model.VIP) bool {
			return o.Continues(c)
		})
		if o.OnLink() && !stays {
			v.opts.Edge.Take(o.Name)
		}
	}
	if v.setup == nil || s.ClusterID != v.setup.ClusterID || !slices.EqualFunc(s.Keys, v.setup.Keys, slices.Equal) {
		v.codec = lease.NewCodec(s.ClusterID, s.Keys)
	}
	v.setup = s
	v.m.Configure(now, v.resolvePair(s))
	v.dog.pause = v.m.FailoverAfter()
	for i := range v.m.VIPs() {
		if v.opts.Pair != nil {
			v.m.SetMAC(i, v.opts.Pair.MAC(), v.opts.Pair.MAC())
		}
		if v.opts.Pair != nil && v.opts.Broadcast != nil && !v.m.VIPs()[i].Routed {
			v.m.SetSegment(now, i, virtualInterface, "virtual")
		}
		v.link(now, i)
	}
}

// act executes what the machine asked for, with the looks at the lease that guard.act has.
func (v *Virtual) act() {
	for a, ok := v.m.Order(); ok; a, ok = v.m.Order() {
		now := v.now()
		switch a.Kind {
		case lease.ActSend, lease.ActGreet:
			v.m.Fill(now, a, &v.msg)
			v.wire = v.codec.Datagrams(v.wire, &v.msg, func(b []byte) { v.tell(v.m.PeerAddr(a.Peer), b) })
		case lease.ActAdd, lease.ActRefresh:
			if v.m.LeaseEnd(a.VIP) > now {
				v.opts.Edge.Put(v.m.VIPs()[a.VIP].Name, link.ValidLife*time.Second)
			}
		case lease.ActDel:
			v.opts.Edge.Take(v.m.VIPs()[a.VIP].Name)
			v.m.Removed(now, a.VIP)
		case lease.ActGate:
			if life := v.m.Opening(v.m.LeaseEnd(a.VIP) - now); life > 0 {
				v.opts.Edge.Gate(v.m.VIPs()[a.VIP].Name, time.Duration(life))
			}
		case lease.ActReport:
			v.dirty = true
		default:
			v.actPair(a)
		}
	}
}

// release lets go of everything, says so and forgets the agent that asked for it.
func (v *Virtual) release(a *VirtualAgent) {
	v.m.Local(v.now(), false, false, "the guard is exiting")
	for i := range v.m.VIPs() {
		v.m.Unpark(i)
	}
	v.act()
	for range 2 {
		v.m.Hurry()
		v.m.Tick(v.now())
		v.act()
	}
	v.mu.Lock()
	if v.agent == a {
		v.agent = nil
	}
	v.mu.Unlock()
	a.state.Update(func(s model.State) model.State { s.Connected, s.Held = false, nil; return s })
	close(a.closing)
	v.boot()
}

// report tells the agent, which hears nothing while it is stopped.
func (v *Virtual) report(now int64, stopped bool) {
	if v.dirty || stopped {
		v.reports.Changed(now)
	}
	v.reportAt, v.dirty = now+reportEvery, false
	if v.served == nil || stopped || !v.m.Configured() {
		return
	}
	w := v.m.Status(now)
	w.Connected, w.Gate = true, "nftables"
	for _, c := range v.m.VIPs() {
		if len(w.Segments) > 0 && !c.Routed {
			lease.Again(&w.Interfaces)[c.Name] = model.Interface{Name: w.Segments[0].Interface}
		}
	}
	if !v.reports.Passes(now, &w.State) {
		return
	}
	s := w.At(time.Now())
	v.mu.Lock()
	gone := v.served.gone
	v.mu.Unlock()
	if !gone {
		v.served.state.Set(s)
	}
}
