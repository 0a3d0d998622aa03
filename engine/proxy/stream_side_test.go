package proxy

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// credit is a client side that is no connection: it takes what its peer has allowed, and sends nothing but a head.
type credit struct {
	room     int
	most     int // that it was given at once
	status   int
	body     strings.Builder
	trailers string
	over     bool
	how      exchange.End
	why      plan.Failure
}

func (c *credit) Start(head []byte) ([]byte, bool, bool) { return head, false, true }
func (c *credit) Resume()                                {}
func (c *credit) Await(exchange.Awaited)                 {}
func (c *credit) Settle()                                {}
func (c *credit) Room() int                              { return c.room }
func (c *credit) End(how exchange.End, why plan.Failure) { c.over, c.how, c.why = true, how, why }

func (c *credit) Head(p *message.Response, _ *message.Edits, _ []byte, _ bool) bool {
	c.status = p.Status
	return true
}

func (c *credit) Write(p exchange.Piece) bool {
	c.room -= len(p.Data)
	c.most = max(c.most, len(p.Data))
	c.body.Write(p.Data)
	c.trailers += string(p.Trailers)
	return true
}

// A client that is one stream of many is given no more than it has room for, however the server frames its answer, and whatever came at once.
func TestAClientSideIsGivenNoMoreThanItHasRoomFor(t *testing.T) {
	const text = "a body that is longer than what the client takes at once"
	for _, tc := range []struct {
		name, answer, trailers string
		closes                 bool
		how                    exchange.End
		why                    plan.Failure
	}{
		{"length", fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(text), text), "", false, exchange.Whole, plan.None},
		{"chunks", fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n5\r\n%s\r\n%x\r\n%s\r\n0\r\nX-Sum: 1\r\n\r\n", text[:5], len(text)-5, text[5:]), "X-Sum: 1\r\n", false, exchange.Whole, plan.None},
		{"until the end", "\r\n" + text, "", true, exchange.Whole, plan.None},
		{"cut off", fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(text)+1, text), "", true, exchange.Behind, plan.ServerClosed},
	} {
		t.Run(tc.name, func(t *testing.T) {
			cr := newCrowd(t)
			w := cr.w
			s, peer := cr.unused()
			a := &credit{room: 7}
			if e := w.q.Parse([]byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), h1.Limits{}); e != h1.OK {
				t.Fatal(e)
			}
			x := w.group.New(a, cr.plan.Frontends[0], netip.MustParseAddrPort("127.0.0.1:9"))
			x.Begin(&w.q, w.loop.Now(), w.q.N)
			if _, err := peer.Read(make([]byte, 4096)); err != nil { // else to close it is a reset
				t.Fatal(err)
			}
			fmt.Fprint(peer, "HTTP/1.1 200 OK\r\n"+tc.answer)
			if tc.closes {
				peer.Close()
			}
			s.readable, s.ended = true, tc.closes
			for turn := 0; !a.over && turn < 100; turn++ {
				a.room = 7
				x.ResumeResponse()
			}
			if a.status != 200 || a.body.String() != text || a.trailers != tc.trailers || !a.over || a.how != tc.how || a.why != tc.why {
				t.Errorf("%d %q %q, over %v, %d, %v", a.status, a.body.String(), a.trailers, a.over, a.how, a.why)
			}
			if a.most > 7 {
				t.Errorf("was given %d bytes at once", a.most)
			}
			if idle := s.state == serverIdle; idle == tc.closes {
				t.Errorf("the connection to the server is kept: %v", idle)
			}
		})
	}
}

// A page is made in a scratch that the next page needs. Two clients get theirs little by little, and by turns.
func TestAPageWaitsForRoomLikeAnyAnswer(t *testing.T) {
	cr := newCrowd(t)
	w := cr.w
	cr.server().Usable.Store(false)
	cr.plan.Backends[0].Refresh(0)
	cr.plan.Frontends[0].Caps.Body = 5
	want := [2]string{"503 Service Unavailable: no server of backend \"b\" is usable\n", "413 Request Entity Too Large: the body of the request is too large\n"}
	var sides [2]*credit
	var exchanges [2]*exchange.Exchange
	for i, request := range []string{"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n"} {
		if e := w.q.Parse([]byte(request), h1.Limits{}); e != h1.OK {
			t.Fatal(e)
		}
		sides[i] = &credit{room: 7}
		exchanges[i] = w.group.New(sides[i], cr.plan.Frontends[0], netip.AddrPort{})
		exchanges[i].Begin(&w.q, w.loop.Now(), w.q.N)
	}
	for range 100 {
		for i, side := range sides {
			if side.room = 7; !side.over {
				exchanges[i].ResumeResponse()
			}
		}
	}
	for i, side := range sides {
		if side.body.String() != want[i] || !side.over || side.most > 7 {
			t.Errorf("got %q, at most %d bytes at once, over %v; want %q", side.body.String(), side.most, side.over, want[i])
		}
	}
}
