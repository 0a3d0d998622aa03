//go:build e2e && long

package lab

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/lab"
)

// A server fails the checkout of one site, a client floods the queue of another, and a third gets
// slow. Then all agents restart, and a node that has served nothing explains each incident.
func TestThreeIncidentsAreExplainedAfterARestart(t *testing.T) {
	var night atomic.Bool
	// Each site has its own servers, because failures at one server are one incident.
	ports := map[string]uint16{"shop": webPort, "wiki": webPort + 1, "blog": webPort + 2}
	app := func(s *stage, h *lab.Host) netip.AddrPort {
		handler := http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			switch ill := night.Load() && h.Name == "web2"; {
			case ill && q.URL.Path == "/checkout":
				w.WriteHeader(http.StatusInternalServerError)
			case ill && q.URL.Path == "/report":
				time.Sleep(time.Second)
			case q.URL.Path == "/search": // The blog then serves 2 of 60 requests, which is an outage.
				time.Sleep(3 * time.Second)
			}
		})
		for _, port := range ports {
			l, err := h.Listen("tcp", netip.AddrPortFrom(h.Addr, port).String())
			s.must(err)
			go http.Serve(l, handler)
		}
		return netip.AddrPortFrom(h.Addr, webPort)
	}
	s := &shop{stage: newCluster(t, app, echoOf)}
	s.base = fmt.Sprintf(`vip "public" { address = "%v/24" }
list "cdn" { cidrs = ["%v"] }
frontend "web" {
  vip     = "public"
  http    = 80
  trusted = "cdn"
}
`, vip, s.client.Addr)
	for name, most := range map[string]int{"shop": 1000, "wiki": 1000, "blog": 3} {
		s.base += fmt.Sprintf("site %[1]q {\nfrontend = \"web\"\nhost = \"%[1]s.test\"\nbackend = %[1]q\n}\nbackend %[1]q {\nqueue { timeout = \"200ms\" }\n", name)
		for i, server := range s.servers[:2] {
			addr := netip.AddrPortFrom(server.addr.Addr(), ports[name])
			s.base += fmt.Sprintf("server \"s%d\" {\naddress = \"%v\"\nmax_connections = %d\n}\n", i+1, addr, most)
		}
		s.base += "}\n"
	}
	s.reset()
	s.held()
	client := &http.Client{Transport: &http.Transport{DialContext: s.client.Dial}, Timeout: 5 * time.Second}
	ask := func(ctx context.Context, host, path, from string) int {
		q, _ := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprint("http://", vip, path), nil)
		q.Host, q.Header = host, http.Header{"X-Forwarded-For": {from}}
		p, err := client.Do(q)
		if err != nil {
			return 0
		}
		defer p.Body.Close()
		io.Copy(io.Discard, p.Body)
		s.answered.Add(1)
		return p.StatusCode
	}
	const hammer = "203.0.113.9"
	s.background("the clients", func(ctx context.Context) error {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			for host, path := range map[string]string{"shop.test": "/checkout", "wiki.test": "/report", "blog.test": "/"} {
				go ask(ctx, host, path, fmt.Sprint("192.0.2.", rand.IntN(20)))
			}
			for i := 0; i < 5 && night.Load(); i++ {
				go ask(ctx, "blog.test", "/search", hammer)
			}
		}
		return nil
	})
	for range 7 { // Each is 5 s of traffic. A node finds no surge for 30 s after it has taken a VIP.
		s.awaitTraffic()
	}
	standby := s.fleet.Node(s.others(s.holding())[0].Name)
	skein := func(words ...string) string {
		out, err := standby.Skein(s.ctx, words...)
		s.must(err)
		return out
	}
	ids := func() []string { return strings.Fields(skein("incident", "list", "-o", "name")) }
	if _, err := standby.Skein(s.ctx, "ban", "add", "192.0.2.0/24"); err == nil {
		t.Fatal("all clients were banned without a question")
	}
	night.Store(true)
	s.wait("two alarms", func(st *document.Status) bool { return len(st.Alarms) == 2 && st.Verdict == document.Down })
	s.until("three incidents", func() bool { return len(ids()) == 3 })
	skein("ban", "add", hammer)
	night.Store(false)
	s.wait("the end of the alarms", func(st *document.Status) bool { return st.Verdict == document.OK })

	for _, n := range s.fleet.Nodes() {
		s.must(n.Stop(s.ctx))
		s.restart(n)
		s.back()
	}
	var all string
	for _, id := range ids() {
		all += skein("incident", "show", id)
	}
	t.Log(all)
	for _, want := range []string{
		"shop.test: ", "got 5xx from their server (500), at server shop/s2; most were /checkout",
		"wiki.test: ", "took much longer than usual, at server wiki/s2; most were /report",
		"blog.test: ", "100 % timed out in the queue", hammer + " went from 0 to", "most for blog.test/search",
	} {
		if !strings.Contains(all, want) {
			t.Errorf("no incident has %q", want)
		}
	}
	if got := skein("top", "--by", "client", "--since", "1h", "-o", "name"); !strings.HasPrefix(got, hammer) {
		t.Errorf("the busiest clients are %s", got)
	}
	s.until("the ban still holds", func() bool { return ask(s.ctx, "shop.test", "/", hammer) == http.StatusForbidden })
}
