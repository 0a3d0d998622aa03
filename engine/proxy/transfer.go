package proxy

import (
	"sync"

	"github.com/skeinlb/skein/engine/internal/waitq"
	"github.com/skeinlb/skein/engine/plan"
)

// transfer is an idle connection on its way to another loop. It is registered with no loop, holds
// no buffer of one, and keeps its place on the server.
type transfer struct {
	shared *Shared
	server *plan.Server
	conn   conn
	way    way
	name   string
	idle   uint32
	unused int64 // On the clock that all loops share.
	keeps  bool
}

var spareTransfers = sync.Pool{New: func() any { return new(transfer) }}

func (h host) Detach(to *plan.Server) waitq.Connection {
	w := h.w
	p := w.pools[to.Live]
	if p == nil || len(p.idle) == 0 {
		return nil
	}
	last := len(p.idle) - 1
	s := p.idle[last]
	p.idle = p.idle[:last]
	w.loop.Pause(s.fd)
	t := spareTransfers.Get().(*transfer)
	*t = transfer{w.shared, to, s.conn, s.way, s.name, s.idle, s.unused + w.group.Clock, p.keeps}
	s.conn = conn{fd: -1}
	s.recycle()
	return t
}

// Attach implements waitq.Connection. The connection is closed if its server has changed meanwhile.
func (t *transfer) Attach(loop int) {
	w := t.shared.Workers[loop]
	b := t.server.Room().Backend()
	if current := b.Server(t.server.Name); current != nil && current.Live == t.server.Live {
		t.server = current
	}
	p := w.pool(t.server, b)
	p.keeps = p.keeps || t.keeps
	s := p.add(w, t.conn, t.way)
	s.state, s.name, s.idle = serverIdle, t.name, t.idle
	if s.tls != nil {
		s.tls.moveTo(w)
	}
	// When it is registered, epoll reports what has happened to it on the way.
	if s.way == p.way && p.wants(w) && w.watch(&s.conn) {
		p.put(s)
		s.unused = t.unused - w.group.Clock
	} else {
		s.drop()
	}
	*t = transfer{}
	spareTransfers.Put(t)
}

// moveTo has s seal its records into the scratch of another worker.
func (s *secure) moveTo(w *Worker) {
	if w.sealed == nil {
		w.sealed = make([]byte, 0, sealedSize)
	}
	s.w = w
	s.Attach(&w.sealed)
}
