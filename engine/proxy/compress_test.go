package proxy

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/filter"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// spring is a side that always has more to say.
type spring struct {
	x     *exchange.Exchange
	head  message.Response
	begun bool
	given int
}

var water = make([]byte, exchange.ScratchSize)

func (s *spring) Begin(x *exchange.Exchange, _ []byte, _ bool) bool {
	s.x = x
	x.Again()
	return true
}

func (s *spring) Resume() {
	if !s.begun {
		s.begun = true
		message.Answer(&s.head, 200, "OK", 1<<40, false)
		message.Add(&s.head, []byte("Content-Type"), []byte("text/plain"))
		s.x.Respond(&s.head, false)
	}
	for n := s.x.From().Room(); n > 0; n = s.x.From().Room() {
		s.given += n
		s.x.Download(exchange.Piece{Data: water[:n]})
	}
}

func (s *spring) End(exchange.End, plan.Failure) {}
func (s *spring) Room() int                      { return exchange.ScratchSize }
func (s *spring) Write(exchange.Piece) bool      { return true }

type springs struct {
	host
	all *[]*spring
}

func (h springs) Connect(*exchange.Exchange, *plan.Server, *plan.Backend) (exchange.Server, bool, plan.Failure) {
	s := &spring{}
	*h.all = append(*h.all, s)
	return s, true, plan.None
}

// However many bodies there are to compress, a loop does a bounded part of that before it looks at its other connections, and all of them get on.
func TestCompressingLeavesTimeForOthers(t *testing.T) {
	cr := newCrowd(t)
	w := cr.w
	var all []*spring
	w.group.Host = springs{host{w}, &all}
	front := cr.plan.Frontends[0]
	const bodies, turns = 10, 50
	for range bodies {
		if e := w.q.Parse([]byte("GET / HTTP/1.1\r\nHost: x\r\nAccept-Encoding: gzip\r\n\r\n"), h1.Limits{}); e != h1.OK {
			t.Fatal(e)
		}
		compressWithGzip(front.Route(&w.q, netip.Addr{}, &plan.Scratch{}))
		w.group.New(&credit{room: 1 << 40}, front, netip.AddrPort{}).Begin(&w.q, w.loop.Now(), w.q.N)
	}
	total := func() (n int) {
		for _, s := range all {
			n += s.given
		}
		return n
	}
	w.group.After() // the heads
	for range turns {
		before := total()
		if !w.group.After() {
			t.Fatal("nobody goes on")
		}
		if n := total() - before; n == 0 || n > 96<<10 {
			t.Fatalf("%d bytes were compressed in one iteration", n)
		}
	}
	least := slices.MinFunc(all, func(a, b *spring) int { return a.given - b.given }).given
	most := slices.MaxFunc(all, func(a, b *spring) int { return a.given - b.given }).given
	if least == 0 || most-least > 128<<10 {
		t.Errorf("one body has come to %d bytes, another to %d", least, most)
	}
}

// leaver is a client that goes away as soon as it is given a piece of the body.
type leaver struct {
	credit
	x *exchange.Exchange
}

func (l *leaver) Write(p exchange.Piece) bool {
	if len(p.Data) == 0 {
		return true
	}
	l.x.Abandon(exchange.Closed)
	return false
}

// page is a side that says all of a short body at once.
type page struct{ spring }

func (s *page) Begin(x *exchange.Exchange, _ []byte, _ bool) bool {
	s.x = x
	x.Again()
	return true
}

func (s *page) Resume() {
	if s.begun {
		return
	}
	s.begun = true
	message.Answer(&s.head, 200, "OK", int64(len(water)), false)
	message.Add(&s.head, []byte("Content-Type"), []byte("text/plain"))
	s.x.Respond(&s.head, false)
	s.x.Download(exchange.Piece{Data: water, Last: true})
}

type pages struct{ host }

func (h pages) Connect(*exchange.Exchange, *plan.Server, *plan.Backend) (exchange.Server, bool, plan.Failure) {
	return &page{}, true, plan.None
}

// Clients may go away while what came for them waits for its turn to be compressed, and when that has come.
func TestClientsLeaveBeforeTheirBodyIsCompressed(t *testing.T) {
	cr := newCrowd(t)
	w := cr.w
	w.group.Host = pages{host{w}}
	front := cr.plan.Frontends[0]
	const clients = 20
	for range clients {
		if e := w.q.Parse([]byte("GET / HTTP/1.1\r\nHost: x\r\nAccept-Encoding: gzip\r\n\r\n"), h1.Limits{}); e != h1.OK {
			t.Fatal(e)
		}
		compressWithGzip(front.Route(&w.q, netip.Addr{}, &plan.Scratch{}))
		l := &leaver{credit: credit{room: 1 << 40}}
		l.x = w.group.New(l, front, netip.AddrPort{})
		l.x.Begin(&w.q, w.loop.Now(), w.q.N)
	}
	for turn := 0; w.group.After(); turn++ {
		if turn > 10*clients {
			t.Fatal("somebody who is gone still has turns")
		}
	}
}

func compressWithGzip(a *plan.Action) {
	a.Compression = &plan.Compression{Codings: []coding.Coding{coding.Gzip}}
	a.Filters = filter.List{filter.Compression}
}
