package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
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
