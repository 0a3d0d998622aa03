package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/node/failover"
	"github.com/skeinlb/skein/vip"
)

// A node whose connections had used up the time to drain ended without waiting for its guard: its hooks never heard that the address was gone.
func TestHooksHearOfTheReleaseWhenTheTimeToDrainIsOver(t *testing.T) {
	file := filepath.Join(t.TempDir(), "heard")
	_, _, stop := holding(t, &config.Hook{
		Name: "note", On: []config.HookEvent{config.HookHeld, config.HookReleased},
		Program: config.Program{Command: []string{"/bin/sh", "-c", `echo $SKEIN_EVENT >>"$0"`, file}, Timeout: time.Minute},
	})
	heard := func() string { b, _ := os.ReadFile(file); return string(b) }
	for end := time.Now().Add(time.Minute); heard() == "" && time.Now().Before(end); {
		time.Sleep(5 * time.Millisecond) // between two looks: nothing tells when a program has written
	}
	stop() // with no time to drain
	if got, want := heard(), "held\nreleased\n"; got != want {
		t.Errorf("the hook heard %q, want %q", got, want)
	}
}

// The same for a node that ends because a part of it has failed.
func TestANodeThatFailsLetsGoWhileItsHooksStillListen(t *testing.T) {
	g := &holdingGuard{}
	g.state.Set(vip.State{Connected: true, Held: map[string]vip.Holding{"public": {}}})
	n := &Node{plane: planeWith(lingering{}), conf: &config.Node{Role: config.Balancer}, guard: g, log: slog.New(slog.DiscardHandler), ending: make(chan struct{})}
	n.failover = failover.New(failover.Options{Node: n.conf, Guard: g})
	synctest.Test(t, func(t *testing.T) {
		l := newLife(t.Context(), nil)
		defer l.close()
		l.failed <- os.ErrClosed
		if err := n.untilEnd(t.Context(), l, nil, time.Minute); !errors.Is(err, os.ErrClosed) {
			t.Errorf("it ends with %v", err)
		}
		if held := g.state.Get().Held; len(held) > 0 {
			t.Errorf("it ends while it holds %v", held)
		}
	})
}
