package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/need"
)

// script writes a program and returns its path.
func script(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// What a program is told stays text, and nothing of the agent's environment is in it.
func TestAProgramIsToldInItsEnvironment(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "/run/secret")
	path := script(t, `printf '%s|%s|%s|%s\n' "$1" "$SKEIN_WHY" "${NOTIFY_SOCKET-none}" "$PWD"; echo more >&2; exit 3`)
	said, err := Run(t.Context(), config.Program{Command: []string{path, "$(id) `id` a b"}, Timeout: time.Minute}, []string{"SKEIN_WHY=$(id); 'x' \"y\""})
	if want := "$(id) `id` a b|$(id); 'x' \"y\"|none|/\nmore"; said != want || err == nil || err.Error() != "exit status 3" {
		t.Errorf("said %q, %v; want %q, exit status 3", said, err, want)
	}
}

// Neither what takes too long nor what a program leaves behind goes on.
func TestNothingIsLeftOfAProgram(t *testing.T) {
	for name, c := range map[string]struct {
		text    string
		timeout time.Duration
		want    error
	}{
		"a child goes on in the background": {"sleep 100 & echo $!", time.Minute, nil},
		"takes too long":                    {"sleep 100 & echo $!; wait", 300 * time.Millisecond, errTimeout},
	} {
		said, err := Run(t.Context(), config.Program{Command: []string{script(t, c.text)}, Timeout: c.timeout}, nil)
		if !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
		child, err := strconv.Atoi(said)
		if err != nil {
			t.Fatalf("%s: said %q, want the child's number", name, said)
		}
		if !gone(child) {
			t.Errorf("%s: its child %d still runs", name, child)
		}
	}
}

// gone waits until a process that was killed is none any more; as a zombie it runs no more either.
func gone(pid int) bool {
	for range 200 {
		stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
		if err != nil || strings.Contains(string(stat), ") Z ") {
			return true
		}
		time.Sleep(10 * time.Millisecond)
	}
	return unix.Kill(pid, 0) != nil
}

func TestOutputIsBounded(t *testing.T) {
	said, err := Run(t.Context(), config.Program{Command: []string{script(t, `i=0; while [ $i -lt 2000 ]; do echo "line $i"; i=$((i+1)); done; printf 'last \033[31mwords'`)}, Timeout: time.Minute}, nil)
	if err != nil || len(said) > outputMost || !strings.HasPrefix(said, "line ") || !strings.HasSuffix(said, "line 1999\nlast  [31mwords") {
		t.Errorf("%d bytes, %v: %.20q ... %q", len(said), err, said, said[max(0, len(said)-40):])
	}
}

func TestAnEndOfTheAgentEndsAProgram(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Run(ctx, config.Program{Command: []string{script(t, "sleep 100")}, Timeout: time.Minute}, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want that it was ended", err)
	}
}

func TestWhoCouldChangeAProgramIsAReasonNotToRunIt(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	for _, d := range []string{"safe", "open", "sticky"} {
		if err := os.Mkdir(at(d), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(at(d+"/x"), []byte("#!/bin/sh\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for path, mode := range map[string]os.FileMode{"open": 0o777, "sticky": 0o777 | os.ModeSticky} {
		if err := os.Chmod(at(path), mode); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(
		os.WriteFile(at("safe/shared"), nil, 0o755), os.Chmod(at("safe/shared"), 0o757), os.WriteFile(at("safe/text"), nil, 0o644),
		os.Symlink("../open/x", at("safe/there")), os.Symlink("x", at("safe/here")), os.Symlink("round", at("safe/round")),
	); err != nil {
		t.Fatal(err)
	}
	cases := map[string]string{
		"safe/x": "", "sticky/x": "", "safe/here": "",
		"open/x":      "chmod go-w " + at("open"),
		"safe/there":  "chmod go-w " + at("open"),
		"safe/shared": "chmod go-w " + at("safe/shared"),
		"safe/text":   "is not executable",
		"safe/none":   "there is no ",
		"safe":        "is not executable",
		"safe/round":  "too many symbolic links",
	}
	if errors.Join(os.WriteFile(at("safe/theirs"), nil, 0o755), os.Chown(at("safe/theirs"), 12345, 0)) == nil {
		cases["safe/theirs"] = "belongs to user 12345"
		if err := Trusted(at("safe/theirs"), 12345); err != nil {
			t.Errorf("a program that runs as its owner: %v", err)
		}
	}
	for path, want := range cases {
		if err := Trusted(at(path), 0); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", path, err, want)
		}
	}
	if _, err := Run(t.Context(), config.Program{Command: []string{at("open/x")}, Timeout: time.Minute}, nil); err == nil {
		t.Error("a program that everybody could have replaced ran")
	}
}

func TestAProgramRunsAsItsUser(t *testing.T) {
	need.OtherUser(t)
	p := config.Program{Command: []string{"/usr/bin/id", "-un"}, User: "nobody", Timeout: time.Minute}
	if said, err := Run(t.Context(), p, nil); said != "nobody" || err != nil {
		t.Errorf("ran as %q, %v", said, err)
	}
	p.User = "no-such-user"
	if _, err := Run(t.Context(), p, nil); err == nil || !strings.Contains(err.Error(), "there is no user no-such-user") {
		t.Errorf("got %v, want that there is no such user", err)
	}
}
