package agent

import (
	"log/slog"
	"testing"
	"time"

	"github.com/skeinlb/skein/vip/internal/control"
)

// A former agent has no guard. While it lingers, systemd does not restart a crashed successor.
func TestAnAgentWithoutAGuardEndsWithoutWaitingForOne(t *testing.T) {
	a, err := Start(Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Colocated: true})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	a.Yield(time.Second)
	a.mu.Lock()
	a.parting = &control.ToGuard{Quit: true} // This is Close without its timeout.
	a.mu.Unlock()
	a.poke()
	select {
	case <-a.done:
	case <-time.After(30 * time.Second):
		t.Error("the agent still runs")
	}
}
