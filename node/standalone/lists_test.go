package standalone

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

func TestAClientIsBannedByAFileFromTheFirstRequestOn(t *testing.T) {
	dir, port := t.TempDir(), freePort(t)
	write := func(name, format string, args ...any) string {
		if err := os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, format, args...), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	file := write("edge.hcl", `list "bans" { file = %q }
frontend "web" {
  bind = "127.0.0.1"
  http = %d
  route "banned" {
    when = in_list(client, "bans")
    respond {
      status = 403
      body   = "banned"
    }
  }
  route "others" {
    respond {
      status = 200
      body   = "welcome"
    }
  }
}
`, write("bans.txt", "127.0.0.0/8\n"), port)
	s, _, err := New(file, Options{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, time.Second) }()
	defer func() { cancel(); <-ended }()
	await := func(networks int, want string) {
		t.Helper()
		if _, err := s.plane.Served().Wait(ctx, func(c *config.Config) bool { return len(c.Lists[0].CIDRs) == networks }); err != nil {
			t.Fatal(err)
		}
		if got := get(t, fmt.Sprintf("http://127.0.0.1:%d/", port)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	await(1, "banned")
	write("bans.txt", "192.0.2.1\n192.0.2.2\n")
	await(2, "welcome")
}
