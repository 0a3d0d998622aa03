package host

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
)

// queueMost is how many events wait for a hook. It exceeds the number of addresses, so an event
// that is dropped always has a later one about the same address.
const queueMost = 128

// The pause before a failed hook runs again doubles from the first value to the second.
const firstRepeat, lastRepeat = 2 * time.Second, 5 * time.Minute

// Pending is an event whose program has not succeeded yet.
type Pending struct {
	Event
	Waiting  bool `json:",omitempty"` // Its program has not run yet.
	Failures int  `json:",omitempty"`

	why   string // of its last failure
	due   time.Time
	pause time.Duration
}

// hook is the queue of one hook of node.hcl. It lasts as long as the file has that name.
//
// Every event in repeats is true in now. For a hook that follows a state, so is every event in
// waiting, and no program starts for a state that the node has left. A hook with `on` runs once
// for each event, because it may only report them.
type hook struct {
	name string
	more chan struct{} // holds something when there is more to do

	mu sync.Mutex
	// mu guards the following.
	conf    *config.Hook
	now     *Now // nil before the first Tell
	waiting []Pending
	running *Pending
	repeats []Pending       // by due time; no later event about the same VIP waits
	faulty  map[string]bool // VIPs for which the last program queued is that of a fault which lasts
	lost    int             // events that had to go, since the last run
	failed  *Failure
	closed  bool

	added      bool // It has yet to be told the present state.
	inherits   bool // The former process may still run a program, and leave its failure.
	handedOver bool
}

func newHook(c *config.Hook) *hook {
	return &hook{name: c.Name, conf: c, more: make(chan struct{}, 1), faulty: map[string]bool{}}
}

// programFor returns what a hook runs for an event, if it runs anything.
func programFor(c *config.Hook, e Event) (p config.Program, ok bool) {
	if e.Name != "" && len(c.VIPs) > 0 && !slices.Contains(c.VIPs, e.Name) {
		return p, false
	}
	p = c.Program
	switch {
	case !c.FollowsState():
		return p, slices.Contains(c.On, e.Kind) && !e.isFaultOfVIP()
	case e.Name == "":
		return p, false
	case e.Kind == config.HookStop:
		p.Command = c.Stop
	case e.Kind == config.HookUnfit:
		p.Command = c.Fault
	case !e.findsHeld():
		p.Command = c.Standby
	case e.Kind == config.HookHeld || len(c.Fault) > 0: // A holder that recovers undoes its fault.
		p.Command = c.Active
	}
	return p, len(p.Command) > 0
}

func (o *hook) config() *config.Hook {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.conf
}

func (o *hook) wake() {
	select {
	case o.more <- struct{}{}:
	default:
	}
}

// tell queues the events for which the hook has a program, and drops what now has outdated.
func (o *hook) tell(now *Now, events []Event) {
	o.mu.Lock()
	defer o.mu.Unlock()
	changed := o.now == nil
	o.now = now
	if o.added {
		events, o.added = now.Present, false
	}
	maps.DeleteFunc(o.faulty, func(vip string, _ bool) bool { return now.VIPs[vip].Fault == "" })
	for _, e := range events {
		isFault := e.isFaultOfVIP() && e.Kind == config.HookUnfit
		if _, wanted := programFor(o.conf, e); !wanted || isFault && o.faulty[e.Name] {
			continue
		}
		o.faulty[e.Name] = isFault
		o.add(e)
		changed = true
	}
	if o.prune() || changed {
		o.wake()
	}
}

// add queues e. Where there are too many, the first that has a later one about the same goes. The
// caller holds o.mu.
func (o *hook) add(e Event) {
	o.waiting = append(o.waiting, Pending{Event: e, Waiting: true})
	o.repeats = slices.DeleteFunc(o.repeats, func(r Pending) bool { return r.Name == e.Name })
	if len(o.waiting) <= queueMost {
		return
	}
	for i, old := range o.waiting {
		if slices.ContainsFunc(o.waiting[i+1:], func(l Pending) bool { return l.Name == old.Name }) {
			o.waiting = slices.Delete(o.waiting, i, i+1)
			o.lost++
			return
		}
	}
}

// prune restores the invariant of hook, and reports whether it has dropped an event. The caller
// holds o.mu.
func (o *hook) prune() bool {
	drops := func(p Pending) bool {
		_, wanted := programFor(o.conf, p.Event)
		mustBeTrue := !p.Waiting || o.conf.FollowsState()
		return !wanted || mustBeTrue && o.now != nil && !o.now.isTrue(p.Event)
	}
	before := len(o.waiting) + len(o.repeats)
	o.waiting, o.repeats = slices.DeleteFunc(o.waiting, drops), slices.DeleteFunc(o.repeats, drops)
	return len(o.waiting)+len(o.repeats) < before
}

// repeatLater has a failed event run again, unless a later one about the same waits. The caller
// holds o.mu.
func (o *hook) repeatLater(p Pending) {
	if slices.ContainsFunc(o.waiting, func(later Pending) bool { return later.Name == p.Name }) {
		return
	}
	p.Waiting = false
	p.pause = min(max(2*p.pause, firstRepeat), lastRepeat)
	p.due = time.Now().Add(p.pause)
	o.repeats = append(o.repeats, p)
	slices.SortStableFunc(o.repeats, func(a, b Pending) int { return a.due.Compare(b.due) })
	o.prune()
}

// dueQueue returns the queue whose first event may run now, or nil. The caller holds o.mu.
func (o *hook) dueQueue() *[]Pending {
	switch {
	case o.now == nil:
		return nil
	case len(o.waiting) > 0:
		return &o.waiting
	case len(o.repeats) > 0 && !o.closed && !time.Now().Before(o.repeats[0].due):
		return &o.repeats
	}
	return nil
}

// outlook reports whether there is work now, when a repeat is due otherwise, and whether there
// will be no work any more.
func (o *hook) outlook() (hasWork bool, due time.Time, over bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.now != nil && len(o.repeats) > 0 {
		due = o.repeats[0].due
	}
	return o.dueQueue() != nil || o.inherits && !o.closed, due, o.closed
}

// take returns the event whose turn it is. The caller runs its program, and calls finish.
func (o *hook) take() (p Pending, program config.Program, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	queue := o.dueQueue()
	if queue == nil {
		return p, program, false
	}
	p, *queue = (*queue)[0], (*queue)[1:]
	if p.VIP.Addresses == nil { // They may not have fitted into the message of an upgrade.
		p.VIP.Addresses = o.now.VIPs[p.Name].Addresses
	}
	o.running = &p
	program, _ = programFor(o.conf, p.Event)
	return p, program, true
}

// finish records the result of the running program. After a handover it returns a failure, which
// is then the next process's to repeat.
func (o *hook) finish(f *Failure, started bool) *unfinished {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := *o.running
	o.running = nil
	if f == nil {
		if len(o.repeats) == 0 {
			o.failed = nil
		}
		return nil
	}
	p.Failures++
	u := &unfinished{Pending: p, Failure: *f, Started: started}
	if o.handedOver {
		return u
	}
	o.fail(u)
	return nil
}

// fail records a failed run. A program that has not started has done nothing, so it is tried again
// even with NoRetry. The caller holds o.mu.
func (o *hook) fail(u *unfinished) {
	o.failed = &u.Failure
	if !o.conf.NoRetry || !u.Started {
		u.Pending.why = u.Failure.Why
		o.repeatLater(u.Pending)
	}
}

func (o *hook) takeLost() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	lost := o.lost
	o.lost = 0
	return lost
}

// retried returns the failed events that wait or run again. The caller holds o.mu.
func (o *hook) retried() []Pending {
	if p := o.running; p != nil && !p.Waiting && o.now.isTrue(p.Event) {
		return append(slices.Clip(o.repeats), *p)
	}
	return o.repeats
}

// failure returns the hook's entry of Hooks.Failures, if it has one.
func (o *hook) failure() (f Failure, failed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.failed == nil {
		return f, false
	}
	f = *o.failed
	for _, p := range o.retried() {
		f.Retried = true
		if p.Failures > 1 && p.findsHeld() {
			f.HeldVIP, f.Why = p.Name, cmp.Or(p.why, f.Why)
		}
	}
	return f, true
}

// stop queues the end of the agent for each VIP, behind all that waits. After a handover the node
// goes on, so nothing is queued.
func (o *hook) stop() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.now == nil || o.closed {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(o.now.VIPs)) {
		e := Event{Kind: config.HookStop, Name: name, VIP: o.now.VIPs[name]}
		if _, wanted := programFor(o.conf, e); wanted {
			o.add(e)
		}
	}
}

// close ends the repeats. It returns how long a program may still run after a handover.
func (o *hook) close() time.Duration {
	defer o.wake()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	if o.handedOver && o.running != nil {
		return o.conf.Timeout + 2*endGrace
	}
	return 0
}
