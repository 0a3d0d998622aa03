package sharing

import (
	"context"
	"crypto/sha256"
	"net"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Steps on demand rest in between: for leastRest, and so that they take 1/stepShare of the time.
const leastRest, stepShare = 5 * time.Millisecond, 20

// Engine has the limits. engine.Sharing is one.
type Engine interface {
	Now() int64
	SharesChanged([]*plan.Server)
}

// Options are the inputs of a Sharer.
type Options struct {
	Node   string
	Secret []byte // All nodes have the same. It keeps clients from choosing keys that collide.
	Views  *watch.Value[*state.View]
	Guard  *watch.Value[vip.State]
	Plans  *watch.Value[*plan.Plan] // It is set again when an agent changes a server's limit.

	Successor bool // This process takes over the clients of another one, in an upgrade.

	Listener net.Listener // It accepts the nodes that subscribe to this one.
	Dial     feed.Dial
}

// Sharer exchanges the use of limits with the other nodes.
type Sharer struct {
	// Immutable.
	opts   Options
	engine Engine
	out    feed.Broadcast
	used   chan struct{} // An account has changed.
	stir   chan struct{} // The shares need a step.

	// mu guards the following.
	mu      sync.Mutex
	clients clients
	shares  shares
	renewed bool // A limit has new accounts, which lack what the other nodes have counted.
}

// New returns a Sharer. attach gives it the engine, which has to call prepare with each plan before
// that comes into force.
func New(o Options, attach func(prepare func(*plan.Plan)) Engine) *Sharer {
	s := &Sharer{opts: o, used: make(chan struct{}, 1), stir: make(chan struct{}, 1)}
	s.shares = newShares(o.Node, s.stir, s.out.Send)
	s.shares.started = o.Successor
	s.engine = attach(s.prepare)
	return s
}

func (s *Sharer) prepare(p *plan.Plan) {
	view := s.opts.Views.Get()
	secret := sha256.Sum256(slices.Concat([]byte("skein limits\x00"), s.opts.Secret, []byte(view.Cluster.ID)))
	s.mu.Lock()
	defer s.mu.Unlock()
	limits := map[string]*plan.Limit{}
	for _, c := range p.Config.Limits {
		limits[c.Name] = p.Limit(c.Name)
		s.renewed = limits[c.Name].Share([16]byte(secret[:]), s.used) || s.renewed
	}
	s.clients.setLimits(limits)
	s.shares.configure(p, layoutOf(s.opts.Node, view, s.opts.Guard.Get()))
	s.shares.step(time.Now()) // The engine lets waiting clients look again after each new plan.
}

// Run exchanges with the other nodes until ctx ends.
func (s *Sharer) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { feed.Serve(ctx, s.opts.Listener, s.publish) })
	wg.Go(func() { s.reportClients(ctx) })

	var peers watch.Value[[]string]
	subscribe := func() (stop func()) {
		ctx, cancel := context.WithCancel(ctx)
		done := make(chan struct{})
		go func() { defer close(done); feed.Subscribe(ctx, &peers, s.opts.Dial, receiver{s}) }()
		return func() { cancel(); <-done }
	}
	unsubscribe := subscribe()
	defer func() { unsubscribe() }()

	var planned <-chan struct{}
	var due, rested time.Time
	for replanned := true; ; {
		if replanned {
			_, planned = s.opts.Plans.Watch()
		}
		view, viewed := s.opts.Views.Watch()
		guard, guarded := s.opts.Guard.Watch()
		at := layoutOf(s.opts.Node, view, guard)

		s.mu.Lock()
		var changed []*plan.Server
		moved := replanned || !reflect.DeepEqual(at, s.shares.layout)
		if moved {
			s.shares.configure(s.shares.plan, at)
		}
		if now := time.Now(); moved || !due.IsZero() && !now.Before(due) {
			changed, due = s.shares.step(now)
			rested = now.Add(max(leastRest, stepShare*time.Since(now)))
		}
		needed, renewed := len(s.clients.limits) > 0 || len(s.shares.servers) > 0, s.renewed
		s.renewed = false
		s.mu.Unlock()

		if len(changed) > 0 {
			s.engine.SharesChanged(changed)
		}
		if !needed {
			at.peers, viewed, guarded = nil, nil, nil
		}
		if renewed { // A new stream begins with all accounts.
			unsubscribe()
			unsubscribe = subscribe()
		}
		if !slices.Equal(at.peers, peers.Get()) {
			peers.Set(at.peers)
		}
		replanned = false
		select {
		case <-planned:
			replanned = true
		case <-s.stir:
			if due.IsZero() || rested.Before(due) {
				due = rested
			}
		case <-viewed:
		case <-guarded:
		case <-watch.At(due):
		case <-ctx.Done():
			return nil
		}
	}
}

// publish serves one subscriber: first the present state, and then the changes.
func (s *Sharer) publish(ctx context.Context, stream *feed.Stream) {
	s.mu.Lock()
	frames, leave := s.out.Join()
	first, limits := s.shares.frames(), s.clients.limits
	s.mu.Unlock()
	defer leave()
	var err error
	send := func(frame []byte) {
		if err == nil {
			err = stream.Send(frame)
		}
	}
	for _, frame := range first {
		send(frame)
	}
	for name, l := range limits {
		var batch []plan.Usage
		l.Snapshot(s.engine.Now, func(u plan.Usage) {
			if batch = append(batch, u); len(batch) == maxReported {
				send(encodeUsage(name, batch))
				batch = batch[:0]
			}
		})
		send(encodeUsage(name, batch))
	}
	for err == nil {
		select {
		case frame, ok := <-frames:
			if !ok {
				return
			}
			send(frame)
		case <-ctx.Done():
			return
		}
	}
}

// receiver implements feed.Receiver.
type receiver struct{ *Sharer }

func (r receiver) Receive(node string, frame []byte) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch kind, body := frame[0], frame[1:]; kind {
	case frameUsage:
		return r.clients.receive(node, body, r.engine.Now())
	case frameClaims:
		err = r.shares.receiveClaims(node, body)
	case frameReceipts:
		err = r.shares.receiveReceipts(node, body)
	}
	wake(r.stir)
	return err
}

func (r receiver) Ended(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clients.forget(node, r.engine.Now())
	r.shares.lost(node)
	wake(r.stir)
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
