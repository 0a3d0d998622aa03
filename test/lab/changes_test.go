//go:build e2e

package lab

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// shopOf starts an application that knows its paths and its host, and fails now and then.
func shopOf(s *stage, h *lab.Host) netip.AddrPort {
	addr := netip.AddrPortFrom(h.Addr, webPort)
	l, err := h.Listen("tcp", addr.String())
	s.must(err)
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		io.Copy(io.Discard, q.Body)
		switch path := q.URL.Path; {
		case !strings.HasSuffix(q.Host, ".test"):
			w.WriteHeader(http.StatusBadRequest)
		case q.Host == "hangs.test":
			<-q.Context().Done()
		case path == "/report":
			time.Sleep(50 * time.Millisecond)
		case path == "/cart" && rand.IntN(30) == 0:
			w.WriteHeader(http.StatusInternalServerError)
		case !strings.Contains(" / /cart /upload /admin/users /v1/orders /style.css /metrics /post ", " "+path+" "):
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	return addr
}

// shop is a cluster with a configuration that has much to get wrong, and noisy traffic.
type shop struct {
	*stage
	base     string
	answered atomic.Int64
}

func newShop(t *testing.T) *shop {
	s := &shop{stage: newCluster(t, shopOf, echoOf)}
	s.base = fmt.Sprintf(`vip "public" { address = "%v/24" }
list "cdn" { cidrs = ["%v"] }
list "banned" { cidrs = ["192.0.2.1"] }
limit "clients" { rate = "10000/s" }
userlist "staff" {
  users = { ben = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=" }
}
frontend "web" {
  vip      = "public"
  http     = 80
  deny     = "banned"
  trusted  = "cdn"
  limit    = "clients"
  max_body = "1MiB"
  route "metrics" {
    path = "/metrics"
    respond { status = 403 }
  }
  route "admin" {
    path    = "/admin/*"
    auth    = "staff"
    backend = "shop"
  }
  route "api" {
    path    = "/api/*"
    backend = "shop"
    rewrite { strip = "/api" }
  }
  route "shop" {
    host    = "shop.test"
    backend = "shop"
  }
  route "blog" {
    host    = "blog.test"
    backend = "blog"
  }
}
backend "shop" {
  balance = "round_robin"
  timeouts { response = "30s" }
  server "s1" { address = "%v" }
  server "s2" { address = "%v" }
}
backend "blog" {
  server "s3" { address = "%v" }
}
`, vip, s.client.Addr, s.servers[0].addr, s.servers[1].addr, s.servers[2].addr)
	s.reset()
	s.held()
	client := &http.Client{Transport: &http.Transport{DialContext: s.client.Dial}, Timeout: 5 * time.Second}
	for _, target := range []string{"shop.test/", "shop.test/cart", "shop.test/report", "shop.test/upload", "shop.test/admin/users",
		"shop.test/api/v1/orders", "shop.test/style.css", "shop.test/metrics", "blog.test/post", "shop.test/scan"} {
		s.background("a client", func(ctx context.Context) error {
			for host, path, _ := strings.Cut(target, "/"); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
				method, body, suffix := http.MethodGet, "", ""
				if path == "upload" {
					method, body = http.MethodPut, strings.Repeat("x", 5000)
				} else if path == "scan" {
					suffix = fmt.Sprint(rand.IntN(50), ".php")
				}
				q, _ := http.NewRequestWithContext(ctx, method, fmt.Sprint("http://", vip, "/", path, suffix), strings.NewReader(body))
				q.Host = host
				if path == "admin/users" {
					q.SetBasicAuth("ben", "password")
				}
				if p, err := client.Do(q); err == nil {
					io.Copy(io.Discard, p.Body)
					p.Body.Close()
					s.answered.Add(1)
				}
			}
			return nil
		})
	}
	s.awaitTraffic()
	return s
}

func (s *shop) awaitTraffic() {
	from := s.answered.Load()
	s.until("clients are answered", func() bool { return s.answered.Load() > from+150 })
}

// apply applies the configuration with the pairs replaced, from n. It returns all that is printed.
func (s *shop) apply(n *fleet.Node, pairs []string, flags ...string) (string, error) {
	s.t.Helper()
	text, file := strings.NewReplacer(pairs...).Replace(s.base), filepath.Join(s.dir, "shop.hcl")
	if text == s.base && pairs != nil {
		s.t.Fatalf("%q changes nothing", pairs)
	}
	s.must(os.WriteFile(file, []byte(text), 0o600))
	out, err := n.Skein(s.ctx, append([]string{"apply", file}, flags...)...)
	return fmt.Sprint(out, err), err
}

func (s *shop) reset() {
	s.t.Helper()
	if out, err := s.apply(s.fleet.Nodes()[0], nil, "--yes"); err != nil {
		s.t.Fatal(out)
	}
}

func (s *shop) runsBase(n *fleet.Node) bool {
	text, err := n.Skein(s.ctx, "show")
	return err == nil && strings.TrimSpace(text) == strings.TrimSpace(s.base)
}

var (
	mistypedHost = []string{`"shop.test"`, `"shpo.test"`}
	wrongStrip   = []string{`strip = "/api"`, `strip = "/api/v1"`}
)

// The traffic of the holder stops a mistyped host that is applied on another node. A wrong prefix
// is undone by the cluster, although the operator's node dies and a server registers meanwhile.
func TestAHarmfulChangeIsStoppedOrUndone(t *testing.T) {
	s := newShop(t)
	var others []*fleet.Node
	for _, n := range s.fleet.Nodes() {
		if n != s.holding() {
			others = append(others, n)
		}
	}
	out, err := s.apply(others[0], mistypedHost, "--strict")
	t.Log(out)
	if err == nil || !strings.Contains(out, "are currently served; would get 404") || !s.runsBase(others[0]) {
		t.Fatalf("the mistyped host was not stopped")
	}
	if out, err := others[0].Skein(s.ctx, "list", "add", "banned", s.client.Addr.String(), "--strict"); err == nil {
		t.Fatalf("the ban of the CDN was not stopped: %s", out)
	}

	if out, err := s.apply(others[0], []string{"round_robin", "random"}, "--confirm", "1h"); err != nil {
		t.Fatal(out)
	}
	if out, err := others[1].Skein(s.ctx, "server", "add", "blog/s4", "198.18.0.99:80"); err != nil {
		t.Fatalf("a server cannot be added while the change is unconfirmed: %s", out)
	}
	if out, _ := others[1].Skein(s.ctx, "status", "-o", "json"); !strings.Contains(out, "revision_unconfirmed") {
		t.Fatalf("a new server has cancelled the undo: %s", out)
	}
	if out, err := others[1].Skein(s.ctx, "server", "remove", "blog/s4"); err != nil {
		t.Fatal(out)
	}
	s.reset()
	s.awaitTraffic()

	ended := make(chan struct{})
	go func() {
		defer close(ended)
		file := filepath.Join(s.dir, "strip.hcl")
		os.WriteFile(file, []byte(strings.NewReplacer(wrongStrip...).Replace(s.base)), 0o600)
		others[0].Skein(s.ctx, "apply", file, "--watch", "1h")
	}()
	history := func(what string) func() bool {
		return func() bool {
			out, _ := others[1].Skein(s.ctx, "history", "-o", "json")
			return strings.Contains(out, what)
		}
	}
	s.until("the change is committed", history(`"revision": 4`))
	s.must(others[0].Host.PowerOff())
	<-ended
	s.until("the change is undone", history(`revision 4 has caused errors: route \"api\" of frontend \"web\" has`))
	if !s.runsBase(others[1]) {
		t.Error("the former text is not restored")
	}
}
