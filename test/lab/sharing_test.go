//go:build e2e

package lab

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/internal/lab"
)

// Clients come to all three nodes. The server holds each request until the test lets it go.
func TestLimitsCountOverTheCluster(t *testing.T) {
	const limit = 6
	var busy, most atomic.Int64
	var mu sync.Mutex
	release := make(chan struct{})
	s := newCluster(t, webOf, func(s *stage, h *lab.Host) netip.AddrPort {
		l, err := h.Listen("tcp", ":80")
		s.must(err)
		go http.Serve(l, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			mu.Lock()
			most.Store(max(most.Load(), busy.Add(1)))
			mu.Unlock()
			select {
			case <-release:
			case <-s.ctx.Done():
			}
			busy.Add(-1)
		}))
		return netip.AddrPortFrom(h.Addr, 80)
	})
	s.must(s.fleet.Nodes()[0].Apply(s.ctx, fmt.Sprintf(`vip "public" { address = "%v/24" }
limit "scanners" {
  errors = "1/h"
  ban    = "1h"
}
limit "slow" {
  rate  = "1/h"
  burst = 10
}
frontend "site" {
  vip   = "public"
  http  = 80
  limit = "scanners"
  route "good" {
    path = "/good"
    respond { status = 204 }
  }
}
frontend "everywhere" {
  bind    = ["0.0.0.0"]
  http    = 81
  backend = "small"
  route "limited" {
    path  = "/limited"
    limit = "slow"
    respond { status = 204 }
  }
  route "good" {
    path  = "/good"
    limit = "scanners"
    respond { status = 204 }
  }
}
backend "small" {
  queue { timeout = "1m" }
  server "s" {
    address         = "%v"
    max_connections = %d
  }
}
`, vip, s.db, limit), "limits"))
	s.held()
	s.whole()
	client := &http.Client{Transport: &http.Transport{DialContext: s.client.Dial, DisableKeepAlives: true}, Timeout: patience}
	get := func(addr netip.Addr, rest string) int {
		resp, err := client.Get("http://" + addr.String() + rest)
		if err != nil {
			return 0
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.StatusCode
	}
	nodes := s.fleet.Nodes()
	for range 10 {
		get(nodes[0].Host.Addr, ":81/limited")
	}
	for get(vip, "/bad") == http.StatusNotFound {
	}
	// Reports are sent in intervals. A request that succeeds is no error, so it causes no ban itself.
	for _, n := range nodes {
		s.until(n.Name+" knows the ban", func() bool { return get(n.Host.Addr, ":81/good") == http.StatusTooManyRequests })
	}

	// One node alone gets all places. The others wait for them, although its connections are kept
	// alive.
	statuses := make(chan int, 30)
	ask := func(n int, addr netip.Addr) {
		for range n {
			go func() { statuses <- get(addr, ":81/") }()
		}
	}
	ask(10, nodes[0].Host.Addr)
	s.until("one node has all places", func() bool { return busy.Load() >= limit })
	ask(10, nodes[1].Host.Addr)
	ask(10, nodes[2].Host.Addr)
	for range cap(statuses) {
		select {
		case release <- struct{}{}:
		case status := <-statuses:
			t.Fatalf("a request that waits got %d", status)
		}
		if status := <-statuses; status != http.StatusOK {
			t.Fatalf("a request got %d", status)
		}
	}
	if most.Load() != limit {
		t.Errorf("the server had %d requests at once, want %d", most.Load(), limit)
	}

	// The nodes have the report of the ban, so they have that of the earlier requests too.
	for _, n := range nodes {
		if got := get(n.Host.Addr, ":81/limited"); got != http.StatusTooManyRequests {
			t.Errorf("%s answers %d to a client that has used its rate on %s", n.Name, got, nodes[0].Name)
		}
	}
	dead := s.holding()
	s.must(dead.Host.PowerOff())
	s.until("another node holds the address", func() bool { h := s.holder(); return h != "" && h != dead.Name })
	if got := get(vip, "/good"); got != http.StatusTooManyRequests {
		t.Errorf("after a failover the banned client gets %d", got)
	}
}
