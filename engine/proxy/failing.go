package proxy

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/sendq"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// A check that times out cannot distinguish a dead host from a program that is busy or paused. The
// server's kernel can, because it acknowledges packets for as long as the host lives.

const (
	// deadAfter is the silence after which a connection to a server that is down ends.
	deadAfter = 10 * time.Second
	// watchedLeast is how much of that time the server must have been down beside a healthy one. An
	// idle connection was silent before, and by default the failed checks have taken the rest.
	watchedLeast = 8 * time.Second

	sweepEvery = time.Second
	sweepTurn  = 256 // Connections in one iteration of the loop; each costs a system call.
)

// failureWatch looks after the connections of one loop to a server that is suspect or down. It
// sweeps them once for each piece of news, and every second while the server is down and its check
// gets no response.
type failureWatch struct {
	w     *Worker
	pool  *pool
	timer loop.Timer

	// aloneSince is when the server began to be down and unreachable while another one is healthy.
	// It is 0 while that is not so, and then no request or session is taken from it.
	aloneSince int64

	// The rest of the present sweep. A connection may have ended or been recycled meanwhile.
	servers []*server
	links   []*link
}

// Failing looks after the requests and sessions of a server whose health has got worse.
func (w *Worker) Failing(live *plan.Live) {
	p := w.pools[live]
	if p == nil {
		return
	}
	if p.watch == nil {
		p.watch = &failureWatch{w: w, pool: p}
		p.watch.timer.Owner = p.watch
	}
	p.watch.Expired()
}

// Expired begins a sweep.
func (f *failureWatch) Expired() {
	p, now := f.pool, f.w.loop.Now()
	unreachable := exchange.IsDown(p.server) && (p.gone || p.server.Unreachable.Load()) && !p.unused()
	if !unreachable || !p.server.HasHealthyPeer() {
		f.aloneSince = 0
	} else if f.aloneSince == 0 {
		f.aloneSince = now
	}
	if unreachable {
		f.w.loop.SetTimer(&f.timer, now+int64(sweepEvery))
	}
	f.servers, f.links = nil, slices.Clone(p.links)
	for s := p.all; s != nil; s = s.next {
		f.servers = append(f.servers, s)
	}
	f.w.group.Again(f, 0)
}

// Run goes on with the sweep. It implements exchange.Runner.
func (f *failureWatch) Run(uint64) {
	for work := 0; work < sweepTurn; work++ {
		switch {
		case len(f.servers) > 0:
			f.visitServer(f.servers[0])
			f.servers = f.servers[1:]
		case len(f.links) > 0:
			work += len(f.links[0].calls)
			f.visitLink(f.links[0])
			f.links = f.links[1:]
		default:
			f.servers, f.links = nil, nil
			return
		}
	}
	f.w.group.Again(f, 0)
}

func (f *failureWatch) visitServer(s *server) {
	if s.pool != f.pool || s.state == serverFree {
		return
	}
	var silence time.Duration
	if s.state != serverConnecting {
		silence = f.measure(&s.conn, s.x)
	}
	if x := s.x; x != nil {
		from := x.From()
		f.decide(x, silence)
		from.Settle()
	}
}

func (f *failureWatch) visitLink(l *link) {
	var silence time.Duration
	if l.open {
		var first *exchange.Exchange
		for _, c := range l.calls {
			if first == nil || !f.mayTake(first) {
				first = c.x
			}
		}
		silence = f.measure(&l.conn, first)
	}
	if silence > 0 {
		// The kernel's next retransmission may come long after the server's return.
		l.due = f.w.loop.Now()
	}
	l.eachCall(func(x *exchange.Exchange) { f.decide(x, silence) })
}

// mayTake reports whether silence would end or repeat x.
func (f *failureWatch) mayTake(x *exchange.Exchange) bool {
	return f.aloneSince != 0 && x != nil && (!f.pool.server.KeepsSessions() || x.Attempt.Rescuable())
}

// measure returns the silence of the connection that carries x. An idle one needs keep-alive probes
// for that. They run only while x may be taken, or the kernel would end it by itself in the end.
func (f *failureWatch) measure(c *conn, x *exchange.Exchange) time.Duration {
	probed := f.mayTake(x)
	if probed != c.probed {
		c.probed = probed
		c.applyKeepAlive()
	}
	if !probed {
		return 0
	}
	return sendq.Silence(c.fd)
}

// decide moves, repeats or ends an exchange whose connection has been silent for so long.
func (f *failureWatch) decide(x *exchange.Exchange, silence time.Duration) {
	s := f.pool.server
	watched := time.Duration(f.w.loop.Now() - f.aloneSince)
	switch {
	case silence == 0:
		// Below minimum_healthy, a server that is down keeps its share of the clients.
		needed := s.Room().Panic.Load() && !f.pool.gone
		if exchange.IsDown(s) && !needed || s.Suspicion.Suspect() {
			x.Attempt.MoveIfConnecting()
		}
	case x.Attempt.Rescue(), s.KeepsSessions():
	case silence < deadAfter || watched < watchedLeast:
		// A check finds a server that has returned sooner than a retransmission does.
		if awaited := f.w.shared.Awaited; awaited != nil {
			awaited(s.Backend, s.Name)
		}
	case x.From().Room() > 0: // Otherwise the client still has to take what the server has sent.
		x.Attempt.MarkedDown()
	}
}
