package host

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
)

func TestAScriptThatFailsDiffersFromOneThatCannotRun(t *testing.T) {
	script := func(name string, command ...string) *config.Script {
		return &config.Script{Name: name, Program: config.Program{Command: command, Timeout: time.Minute}}
	}
	s := NewScripts([]*config.Script{
		script("good", "/bin/true"), script("absent", "/no/such/program"), script("hangs", "/bin/sleep", "60"),
		script("bad", "/bin/sh", "-c", `echo "$0 $1 $PORT"; exit 3`, "$PORT", "x$PORT"),
	})
	for name, want := range map[string]string{"good": "", "bad": "exit status 3: 80 x$PORT 80"} {
		if got, err := s.Run(t.Context(), name, []string{"PORT=80"}); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
		}
	}
	for _, name := range []string{"absent", "unknown"} {
		if _, err := s.Run(t.Context(), name, nil); err == nil || s.Ready(name) == nil {
			t.Errorf("%s: no error", name)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if got, err := s.Run(ctx, "hangs", nil); got == "" || err != nil {
		t.Errorf("after the timeout: got %q, %v; want a failure", got, err)
	}
}

// No look at the file finds every reason why the kernel refuses it, such as a missing "#!".
func TestTheLastAttemptToStartAScriptIsReported(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/bare", []byte("exit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	s := NewScripts(nil)
	for _, path := range []string{dir + "/bare", "/bin/false"} {
		s.Set([]*config.Script{{Name: "ready", Program: config.Program{Command: []string{path}, Timeout: time.Minute}}})
		_, err := s.Run(t.Context(), "ready", nil)
		if got := s.StartError("ready"); got != err || (got == nil) != (path == "/bin/false") {
			t.Errorf("%s: the run has returned %v, and the report is %v", path, err, got)
		}
	}
}
