package standalone

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"
)

// The first server becomes a standby and then the primary again. Its open response ends at the
// change, and the clients stay with the second server, also after a restart.
func TestSingleClosesTheFormerServerAndKeepsItsChoiceOverARestart(t *testing.T) {
	var demoted atomic.Bool
	server := func(name string, standby *atomic.Bool) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path == "/primary" && standby.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			fmt.Fprint(w, name)
			if q.URL.Path == "/stream" {
				w.(http.Flusher).Flush()
				<-q.Context().Done()
			}
		}))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	port, dir := freePort(t), t.TempDir()
	file, url := filepath.Join(dir, "db.hcl"), fmt.Sprintf("http://127.0.0.1:%d/", port)
	if err := os.WriteFile(file, fmt.Appendf(nil, `frontend "db" {
  bind    = "127.0.0.1"
  http    = %d
  backend = "db"
}
backend "db" {
  balance = "single"
  timeouts { server = "1h" }
  check "http" {
    path         = "/primary"
    standby_path = "/replica"
    interval     = "100ms"
    timeout      = "10s"
  }
  server "a" { address = %q }
  server "b" { address = %q }
}
`, port, server("a", &demoted), server("b", new(atomic.Bool))), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func() (s *Server, stop func()) {
		s, diags, err := New(file, Options{DataDir: dir}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatalf("New: %v, %v", err, diags)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() { defer close(ended); _ = s.Run(ctx, 0) }()
		stop = func() { cancel(); <-ended }
		t.Cleanup(stop)
		return s, stop
	}
	until := func(what string, ok func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !ok(); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("still not: %s", what)
			}
		}
	}
	// firstServer returns the first server that responds.
	firstServer := func() (name string) {
		until("a server responds", func() bool { name = get(t, url); return name == "a" || name == "b" })
		return name
	}

	s, stop := start()
	if got := firstServer(); got != "a" {
		t.Fatalf("got server %s, want a", got)
	}
	stream, err := (&http.Client{Timeout: time.Minute}).Get(url + "stream")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	demoted.Store(true)
	if _, err := io.ReadAll(stream.Body); err == nil || os.IsTimeout(err) {
		t.Fatalf("the response of the former server has ended with %v, want a reset", err)
	}
	if a := s.Status().Servers[0]; a.Cause != "other_role" {
		t.Errorf("the standby has the cause %q: %s", a.Cause, a.Why)
	}
	demoted.Store(false)
	until("a is up again", func() bool { return s.Status().Servers[0].Up })
	if got := firstServer(); got != "b" {
		t.Fatalf("got server %s after the return of a, want b", got)
	}
	stop()
	start()
	if got := firstServer(); got != "b" {
		t.Fatalf("got server %s after a restart, want b", got)
	}
}
