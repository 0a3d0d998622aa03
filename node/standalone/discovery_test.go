package standalone

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
)

// Servers come and go with a file. One that is drained keeps its sticky client and its counters,
// one that is removed finishes its request, and without any the answer is 503.
func TestServersFollowAFile(t *testing.T) {
	slow, release := make(chan bool), make(chan bool)
	start := func(name string) string {
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/slow" {
				slow <- true
				<-release
			}
			fmt.Fprint(w, name)
		}))
		t.Cleanup(web.Close)
		return web.Listener.Addr().String()
	}
	a, b, dir, port := start("a"), start("b"), t.TempDir(), freePort(t)
	write := func(name, format string, args ...any) string {
		if err := os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, format, args...), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	file := write("edge.hcl", `frontend "web" {
  bind    = "127.0.0.1"
  http    = %d
  backend = "web"
}
backend "web" {
  sticky "cookie" {}
  servers "s" { file = %q }
}
`, port, write("s.json", `[{"targets": [%q]}]`, a))
	s, _, err := New(file, Options{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, time.Second) }()
	defer func() { cancel(); <-ended }()
	list := func(first string, servers int, format string, args ...any) {
		t.Helper()
		write("s.json", format, args...)
		if _, err := s.plane.Served().Wait(ctx, func(c *config.Config) bool {
			all := c.Backends[0].Servers
			return len(all) == servers && slices.ContainsFunc(all, func(s *config.Server) bool { return s.Where() == first })
		}); err != nil {
			t.Fatal(err)
		}
	}
	jar, _ := cookiejar.New(nil)
	sticky, fresh := &http.Client{Jar: jar}, &http.Client{}
	ask := func(c *http.Client, path, want string) {
		t.Helper()
		resp, err := c.Get(fmt.Sprintf("http://127.0.0.1:%d%s", port, path))
		if err != nil {
			t.Error(err)
			return
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); string(body) != want && resp.Status != want {
			t.Errorf("got %s with %q, want %s", resp.Status, body, want)
		}
	}

	ask(sticky, "/", "a")
	list(b, 2, `[{"targets": [%q], "labels": {"drain": "true"}}, {"targets": [%q]}]`, a, b)
	ask(sticky, "/", "a")
	ask(fresh, "/", "b")
	ask(fresh, "/", "b")
	if all := s.Status().Servers; !slices.ContainsFunc(all, func(r document.ServerReport) bool { return r.Address == a && r.Requests == 2 && r.Draining != "" }) {
		t.Errorf("want 2 requests of a drained %s, got %+v", a, all)
	}

	done := make(chan struct{})
	go func() { defer close(done); ask(sticky, "/slow", "a") }()
	<-slow
	list("file "+filepath.Join(dir, "s.json"), 1, "[]")
	ask(fresh, "/", "503 Service Unavailable")
	close(release)
	<-done
}
