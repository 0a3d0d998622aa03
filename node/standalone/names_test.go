package standalone

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/testkit/dnstest"
)

// Servers have no address but their name. They come and go with what it leads to, one that nobody knows costs the others nothing, and each is asked by
// its name.
func TestServersAreFoundByTheirNames(t *testing.T) {
	port := freePort(t)
	asked := make(chan string, 1000)
	for _, at := range []string{"127.0.0.2", "127.0.0.3", "127.0.0.4"} {
		l, err := net.Listen("tcp", fmt.Sprintf("%s:%d", at, port))
		if err != nil {
			t.Fatal(err)
		}
		web := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path == "/healthz" {
				select {
				case asked <- q.Host:
				default:
				}
			}
			fmt.Fprint(w, at)
		})}
		go web.Serve(l)
		t.Cleanup(func() { web.Close() })
	}
	dns := dnstest.Start(t)
	dns.Host("web.example.com", "127.0.0.3", "127.0.0.2")
	at := freePort(t)
	file := filepath.Join(t.TempDir(), "edge.hcl")
	if err := os.WriteFile(file, fmt.Appendf(nil, `resolver { servers = %q }
frontend "web" {
  bind    = "127.0.0.1"
  http    = %d
  backend = "web"
}
backend "web" {
  check "http" {
    path     = "/healthz"
    interval = "100ms"
  }
  servers "web" { address = "web.example.com:%d" }
  server "lost" { address = "lost.example.com:%d" }
}
`, dns.Addr, at, port, port), 0o600); err != nil {
		t.Fatal(err)
	}
	s, diags, err := New(file, Options{}, slog.New(slog.DiscardHandler))
	if err != nil || len(diags) > 0 {
		t.Fatalf("New: %v, %v", err, diags)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, time.Second) }()
	defer func() { cancel(); <-ended }()

	answering := func(want ...string) {
		t.Helper()
		var got []string
		for range 1000 {
			got = nil
			for range 4 {
				if who := get(t, fmt.Sprintf("http://127.0.0.1:%d/", at)); !slices.Contains(got, who) {
					got = append(got, who)
				}
			}
			slices.Sort(got)
			if slices.Equal(got, want) {
				return
			}
			time.Sleep(10 * time.Millisecond) // until names are looked up again, and the new server is proven
		}
		t.Fatalf("%v answer, want %v", got, want)
	}
	answering("127.0.0.2", "127.0.0.3")
	if host := <-asked; host != fmt.Sprintf("web.example.com:%d", port) {
		t.Errorf("a check asked for %q", host)
	}
	i := slices.IndexFunc(s.Status().Servers, func(r document.ServerReport) bool { return r.Server == "lost" })
	if i < 0 || s.Status().Servers[i].Up || !strings.HasSuffix(s.Status().Servers[i].Why, "no such host") {
		t.Errorf("what has no address is not reported: %+v", s.Status().Servers)
	}
	dns.Host("web.example.com", "127.0.0.4", "127.0.0.3")
	answering("127.0.0.3", "127.0.0.4")
}
