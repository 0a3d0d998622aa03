package proxy

import (
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// Descriptors is how many descriptors the process may have, and what this means for accepting. The loops share it; the zero value
// knows no bound.
//
// When they become scarce, connections wait in the kernel's queues: a client that was accepted needs a second descriptor to be
// served, so that the last ones are kept for servers. Idle clients are closed to make room, those that have been idle longest
// first, and accepting goes on when something has been freed.
type Descriptors struct {
	// Immutable.
	Limit int // of the process; 0: unknown

	other  atomic.Int64 // that are not connections: counted when a configuration comes into force
	paused atomic.Int32 // loops that have paused accepting
}

// reserve is what accepting leaves for connections to servers.
func (d *Descriptors) reserve() int { return max(16, d.Limit/8) }

// scarceFrom is the number from which on a new descriptor says that they are becoming scarce: the kernel gives the lowest free one.
func (d *Descriptors) scarceFrom() int {
	if d.Limit == 0 {
		return 1 << 30
	}
	return d.Limit - d.reserve()
}

// SetOther says how many descriptors the process has besides those of clients and servers.
func (d *Descriptors) SetOther(n int) { d.other.Store(int64(n)) }

// Bounds of making room.
const (
	evictBatch = 16   // clients that are closed at once
	evictLook  = 1024 // clients that are looked at for that
)

// Descriptors returns how many the loop's clients, servers and pipes have. Any goroutine may call it.
func (w *Worker) Descriptors() int64 {
	return w.connections.Load() + w.toServers.Load() - w.udpFlows.Load() + 2*w.loop.Pipes()
}

// full says whether accepting has to stop for lack of descriptors. Other loops' numbers are read only while they are scarce.
func (w *Worker) full() bool {
	if !w.scarce {
		return false
	}
	d := w.shared.Descriptors
	used := d.other.Load()
	for _, o := range w.shared.Workers {
		used += o.Descriptors()
	}
	if used < int64(d.scarceFrom()-evictBatch) {
		w.scarce = false
	}
	return used >= int64(d.scarceFrom())
}

// capped says whether front, or this node, has as many connections as it may have.
func (w *Worker) capped(front *plan.Frontend) bool { return w.frontCapped(front) || w.nodeCapped() }

func (w *Worker) frontCapped(front *plan.Frontend) bool {
	most := front.Caps.Connections
	return most > 0 && front.Stats.Open(len(w.shared.Workers)) >= int64(most)
}

func (w *Worker) nodeCapped() bool {
	most := w.shared.MaxConnections
	if most == 0 {
		return false
	}
	open := int64(0)
	for _, o := range w.shared.Workers {
		open += o.connections.Load()
	}
	return open >= int64(most)
}

// admits says whether another connection of front may be accepted. It makes room if it can.
func (w *Worker) admits(front *plan.Frontend) bool {
	if w.capped(front) {
		return w.makeRoomIn(w.evictionScope(front)) && !w.capped(front)
	}
	return !w.full() || w.makeRoom() && !w.full()
}

// evictionScope returns front if only its own clients can make room for a new one, and nil if the
// whole node lacks room.
func (w *Worker) evictionScope(front *plan.Frontend) *plan.Frontend {
	if !w.frontCapped(front) && (w.nodeCapped() || w.full()) {
		return nil
	}
	return front
}

// makeRoomIn makes room in a frontend, or in the node (nil), and reports whether it could.
func (w *Worker) makeRoomIn(scope *plan.Frontend) bool {
	if scope == nil {
		return w.makeRoom()
	}
	return w.evict(scope) > 0
}

// flooded reports whether flows hold most of the loop's descriptors. Anybody can forge the datagrams
// that begin flows, so they must not displace connections then.
func (w *Worker) flooded() bool { return 2*w.udpFlows.Load() > w.Descriptors() }

// makeRoom frees descriptors of flows that hold most of them, or else idle ones. It reports whether
// there were any.
func (w *Worker) makeRoom() bool {
	n := w.loop.DropPipes()
	flooded := w.flooded()
	if !flooded {
		n += w.evict(nil)
		for _, p := range w.pools {
			if n >= evictBatch {
				break
			}
			n += p.closeIdle(1)
		}
	}
	for ; n < evictBatch; n++ {
		f := w.longestSilent(nil)
		if f == nil || f.busy() && !flooded {
			break
		}
		f.end(plan.None)
	}
	return n > 0
}

// evict closes idle clients of a frontend, or of all (nil), and those that have had their last answer: of those that it looks at the ones whose time
// ends first. It goes on
// next time where it stopped looking, and returns how many it closed.
func (w *Worker) evict(front *plan.Frontend) int {
	var found [evictBatch]*client // by the time when they would have been closed anyway
	n := 0
	c := w.look
	if c == nil {
		c = w.lastClient
	}
	for range evictLook {
		if c == nil {
			break
		}
		if (c.idle() || c.state == clientLinger || c.tarpitted()) && (front == nil || c.front.Stats == front.Stats) {
			i := n
			for i > 0 && found[i-1].spared() > c.spared() {
				i--
			}
			if i < evictBatch && (c.state != clientMany || !c.h2.delivers()) {
				n = min(n+1, evictBatch)
				copy(found[i+1:n], found[i:n-1])
				found[i] = c
			}
		}
		c = c.prev
	}
	w.look = c
	for _, c := range found[:n] {
		if c.state != clientLinger && c.x == nil {
			c.stats().Idle.Inc()
		}
		c.drop(false)
	}
	return n
}

// tarpitted says that c waits for an answer that is held back.
func (c *client) tarpitted() bool { return c.state == clientBusy && c.x.Delayed() }

// spared is until when an idle client would have been kept. Nobody needs those who are tarpitted.
func (c *client) spared() int64 {
	if c.state == clientBusy {
		return 0
	}
	return c.pace.limit
}

// idle says whether c waits for its client to ask something again, and nothing has come yet.
func (c *client) idle() bool {
	if c.state == clientMany {
		return c.h2.Idle() && c.h2.kept == nil && !c.full && !c.readable
	}
	return c.state == clientHead && c.served > 0 && len(c.in) == 0 && !c.full && !c.readable
}

// pause stops accepting on s until something has been freed. The other loops are asked to make room; the timer is for what is freed
// where nobody looks.
func (s *socket) pause(scope *plan.Frontend) {
	w := s.w
	if s.paused {
		return
	}
	s.paused = true
	s.noteWaiting()
	w.paused.Add(1)
	if w.pausedSockets++; w.pausedSockets == 1 {
		w.shared.Descriptors.paused.Add(1)
	}
	w.loop.Pause(s.fd)
	w.loop.SetTimer(&s.timer, w.loop.Now()+int64(acceptPause))
	if s.asked == nil {
		s.asked = make([]atomic.Bool, len(w.shared.Workers))
	}
	for _, o := range w.shared.Workers {
		w.askLoopForRoom(o, scope, &s.asked[o.id])
	}
}

// lastingWait is how long clients must have waited to be accepted before that is reported, in ns.
const lastingWait = 2e9

// noteWaiting reports that clients keep waiting. A pause ends after acceptPause at
// the latest, so it is called many times a second while they do.
func (s *socket) noteWaiting() {
	if loop.Queued(s.fd) == 0 {
		return
	}
	now := s.w.loop.Now()
	if s.waitTo == 0 || now-s.waitTo > lastingWait/2 {
		s.waitFrom = now
	}
	s.waitTo = now
	if now-s.waitFrom >= lastingWait {
		s.waitFrom += lastingWait / 2
		s.w.shared.Backlog.Store(&Backlog{At: time.Now(), Frontend: s.front.Name, Capped: s.w.capped(s.front)})
	}
}

// Backlog reports that new clients had to wait for seconds, because a limit was reached.
type Backlog struct {
	At       time.Time
	Frontend string
	Capped   bool // The limit is max_connections, and not that of descriptors.
}

// askForRoom has the other loops make room.
func (w *Worker) askForRoom() {
	for _, o := range w.shared.Workers {
		w.askLoopForRoom(o, nil, &o.asked)
	}
}

// askLoopForRoom has another loop make room. pending keeps such requests from piling up.
func (w *Worker) askLoopForRoom(o *Worker, scope *plan.Frontend, pending *atomic.Bool) {
	if o == w || pending.Swap(true) {
		return
	}
	if !o.loop.Post(func() {
		pending.Store(false)
		o.makeRoomIn(scope)
	}) {
		pending.Store(false)
	}
}

// resume goes on accepting on s.
func (s *socket) resume() {
	w := s.w
	if !s.paused {
		return
	}
	if w.loop.WatchLevel(s.fd, s) != nil {
		w.loop.SetTimer(&s.timer, w.loop.Now()+int64(acceptPause))
		return
	}
	w.unpause(s)
}

// unpause notes that s is not paused any more.
func (w *Worker) unpause(s *socket) {
	if !s.paused {
		return
	}
	s.paused = false
	w.loop.StopTimer(&s.timer)
	if w.pausedSockets--; w.pausedSockets == 0 {
		w.shared.Descriptors.paused.Add(-1)
	}
}

// resumeAll goes on accepting on every socket.
func (w *Worker) resumeAll() {
	for _, s := range w.sockets {
		s.resume()
	}
}

// vacated notes that a connection was closed: who has paused accepting, here or on another loop, looks again at the end of the
// iteration.
func (w *Worker) vacated() {
	if w.shared.Descriptors.paused.Load() == 0 {
		return
	}
	if w.pausedSockets > 0 {
		w.resuming = true
	}
	for _, o := range w.shared.Workers {
		if o != w && o.nudged.CompareAndSwap(false, true) {
			if !o.loop.Post(func() {
				o.nudged.Store(false)
				o.resumeAll()
			}) {
				o.nudged.Store(false)
			}
		}
	}
}
