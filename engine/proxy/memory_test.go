package proxy

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/accesslog"
	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// memory is a side that answers from memory, a piece at a time: a body that is slow to come.
type memory struct {
	w     *Worker
	x     *exchange.Exchange
	timer loop.Timer
	head  message.Response
	left  string
}

const slowBody = "it comes a piece at a time, and nobody waits for it but who has asked"

func (m *memory) Begin(x *exchange.Exchange, _ []byte, _ bool) bool {
	m.x, m.left, m.timer.Owner = x, slowBody, m
	m.w.loop.SetTimer(&m.timer, m.w.loop.Now())
	return true
}

func (m *memory) Expired() {
	from := m.x.From()
	if len(m.left) == len(slowBody) {
		message.Answer(&m.head, 200, "OK", int64(len(m.left)), m.x.Head())
		if !m.x.Respond(&m.head, false) {
			from.Settle()
			return
		}
	}
	m.Resume()
	from.Settle()
}

func (m *memory) Resume() {
	if n := min(8, len(m.left), m.x.From().Room()); n > 0 && !m.timer.Set() {
		p := exchange.Piece{Data: []byte(m.left[:n]), Last: n == len(m.left)}
		m.left = m.left[n:]
		if m.x.Download(p) {
			m.w.loop.SetTimer(&m.timer, m.w.loop.Now())
		}
	}
}

func (m *memory) End(exchange.End, plan.Failure) { m.w.loop.StopTimer(&m.timer) }
func (m *memory) Room() int                      { return exchange.ScratchSize }
func (m *memory) Write(exchange.Piece) bool      { return true }

// memories has every request to a server answered from memory.
type memories struct{ host }

func (h memories) Connect(*exchange.Exchange, *plan.Server, *plan.Backend) (exchange.Server, bool, plan.Failure) {
	return &memory{w: h.w}, true, plan.None
}

// Whoever answers, there is nothing to be written for it about routes, limits, the queue, statistics and the log.
func TestAnAnswerFromMemoryGetsAllThatExchangesHave(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	c, diags := config.Parse("test.hcl", []byte(`
log { to = "`+path+`" }
limit "one" { rate = "1/h" }
frontend "f" {
  bind = ["127.0.0.1"]
  http = 8080
  route "pages" {
    path    = "/pages/*"
    backend = "pages"
    response_headers { set = { X-Edge = "yes" } }
  }
  route "scarce" {
    path    = "/scarce"
    backend = "pages"
    limit   = "one"
  }
}
backend "pages" {
  server "memory" {
    address         = "127.0.0.1:1"
    max_connections = 1
  }
}
`))
	if c == nil {
		t.Fatal(diags)
	}
	p, err := plan.Compile(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	front, back := p.Frontends[0], p.Backends[0]
	back.Refresh(0)
	front.Log = true
	log := accesslog.New(accesslog.Options{Loops: 1})
	log.Configure(c.Log)
	w, err := New(0, &Shared{Descriptors: &Descriptors{}, Log: log, Start: time.Now()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	w.shared.Workers = []*Worker{w}
	w.group.Host = memories{host{w}}
	fd, err := loop.Listen(netip.MustParseAddrPort("127.0.0.1:0"), loop.ListenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	l := &Listener{Addr: loop.LocalAddr(fd)}
	l.SetFrontend(front)
	if err := w.Listen(l, fd); err != nil {
		t.Fatal(err)
	}
	writing, end := context.WithCancel(context.Background())
	ended, written := make(chan struct{}), make(chan struct{})
	go func() { defer close(ended); w.Run() }()
	go func() { defer close(written); log.Run(writing) }()

	ask := func(request string) (*http.Response, string) {
		conn, err := net.Dial("tcp", l.Addr.String())
		if err != nil {
			t.Error(err)
			return &http.Response{}, ""
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(20 * time.Second))
		io.WriteString(conn, request)
		method, _, _ := strings.Cut(request, " ")
		resp, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
		if err != nil {
			t.Error(err)
			return &http.Response{}, ""
		}
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Error(err)
		}
		return resp, string(body)
	}
	const head = " HTTP/1.1\r\nHost: x\r\n\r\n"
	// Three at a time, of which the server takes one.
	done := make(chan string)
	for range 3 {
		go func() {
			resp, body := ask("GET /pages/a" + head)
			done <- resp.Status + resp.Header.Get("X-Edge") + body
		}()
	}
	for range 3 {
		if got := <-done; got != "200 OKyes"+slowBody {
			t.Errorf("got %q", got)
		}
	}
	if resp, body := ask("HEAD /pages/a" + head); resp.ContentLength != int64(len(slowBody)) || body != "" {
		t.Errorf("HEAD: a length of %d, and %q", resp.ContentLength, body)
	}
	if resp, _ := ask("POST /pages/a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n"); resp.StatusCode != 200 {
		t.Errorf("POST: %s", resp.Status)
	}
	ask("GET /scarce" + head)
	if resp, _ := ask("GET /scarce" + head); resp.StatusCode != 429 {
		t.Errorf("beyond the limit: %s", resp.Status)
	}
	if resp, _ := ask("GET /elsewhere" + head); resp.StatusCode != 404 {
		t.Errorf("without a route: %s", resp.Status)
	}

	w.Stop()
	<-ended
	end()
	<-written
	lines, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	served := regexp.MustCompile(`"server":"memory".*"status":200`).FindAll(lines, -1)
	if len(served) != 6 || strings.Count(string(lines), "\n") != 8 {
		t.Errorf("%d lines of what was served from memory, want 6 of 8:\n%s", len(served), lines)
	}
	st, f := back.Servers[0].Stats.Totals(), front.Stats.Totals()
	if st.Requests != 6 || st.Status[2] != 6 || f.Requests != 8 || f.Failures[plan.None] != 7 || f.Failures[plan.RateLimit] != 1 {
		t.Errorf("%d requests, %d answers; at the frontend %d, %v", st.Requests, st.Status[2], f.Requests, f.Failures)
	}
	if queued := back.Room.Stats.Queued.Load(); queued < 2 || back.Servers[0].Open.Load() != 0 || back.Servers[0].UnderWay() != 0 {
		t.Errorf("%d have waited, %d places are taken, %d requests active", queued, back.Servers[0].Open.Load(), back.Servers[0].UnderWay())
	}
}
