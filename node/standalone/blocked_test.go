package standalone

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/lab"
)

// Another program has the port of a new frontend. The other frontends take the new file, and that one opens when the port is free. At the start
// the same file is an error: most likely it is served already.
func TestAPortThatIsTakenDoesNotStopAReload(t *testing.T) {
	taken, err := lab.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	metrics, err := lab.ListenLoopback()
	if err != nil {
		t.Fatal(err)
	}
	defer metrics.Close()
	file, port := filepath.Join(t.TempDir(), "edge.hcl"), freePort(t)
	frontend := func(name string, port int) string {
		return fmt.Sprintf("frontend %q {\n  bind = [\"127.0.0.1\"]\n  http = %d\n  route \"all\" {\n    respond {\n      status = 200\n      body = %[1]q\n    }\n  }\n}\n", name, port)
	}
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	both := frontend("new", port) + frontend("late", taken.Addr().(*net.TCPAddr).Port)

	write(both)
	if _, diags, err := New(file, Options{}, slog.New(slog.DiscardHandler)); !errors.Is(err, syscall.EADDRINUSE) {
		t.Fatalf("at the start: %v, %v; want that the address is in use", err, diags)
	}

	write(frontend("old", port))
	s, diags, err := New(file, Options{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err, diags)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { s.Run(ctx, time.Second) })
	running.Go(func() { s.ServeMetrics(ctx, metrics, "1.2.3") })
	blocked := func(n int) bool {
		return strings.Contains(get(t, fmt.Sprintf("http://%v/metrics", metrics.Addr())), fmt.Sprintf("\nskein_blocked_listeners %d\n", n))
	}

	write(both)
	if _, err := s.Reload(); err != nil {
		t.Fatalf("reload: %v", err)
	}
	if got := get(t, fmt.Sprintf("http://127.0.0.1:%d/", port)); got != "new" {
		t.Errorf("the other frontend says %q, want new", got)
	}
	if !blocked(1) {
		t.Error("the metrics count no blocked listener")
	}

	taken.Close()
	for end := time.Now().Add(time.Minute); !blocked(0); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the listener stays blocked")
		}
	}
	if got := get(t, fmt.Sprintf("http://%v/", taken.Addr())); got != "late" {
		t.Errorf("at the port that was taken: %q, want late", got)
	}
}
