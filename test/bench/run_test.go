//go:build e2e && long

package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/internal/testkit/need"
)

// All of it once: a row of each kind, in short rounds, whatever the machine does meanwhile. Nothing is written.
func TestTheBenchmarkRuns(t *testing.T) {
	if lack := lacking("haproxy") + lacking("nginx"); lack != "" {
		t.Skipf("%s is not installed; scripts/packages installs it", lack)
	}
	skein, bench := build(t)
	out := t.TempDir()
	cmd := exec.CommandContext(t.Context(), bench, "-rows", "^(browser|connection: close|both|TLS.*resumed|HTTP/2|gRPC|gzip|a file)", "-skein", skein, "-rounds", "1",
		"-length", "100ms", "-busy", "-out", out)
	cmd.WaitDelay = 10 * time.Second
	text, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	t.Logf("%s", text)
	floor := exec.CommandContext(t.Context(), bench, "-floor", "-rows", "128 B, 8|1 MB", "-skein", skein, "-rounds", "1", "-length", "100ms", "-busy", "-out", out)
	if text, err := floor.CombinedOutput(); err != nil {
		t.Errorf("-floor: %v\n%s", err, text)
	}
	for _, table := range []string{"-udp", "-cores", "-real"} {
		cmd := exec.CommandContext(t.Context(), bench, table, "-rows", ".", "-skein", skein, "-rounds", "1", "-length", "100ms", "-busy", "-out", out)
		if text, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", table, err, text)
		}
	}
	_, noPerf := exec.LookPath("perf")
	if _, err := exec.LookPath("valgrind"); err == nil && noPerf == nil && os.Geteuid() == 0 {
		counts := exec.CommandContext(t.Context(), bench, "-counts", "-rows", "a bare site", "-peers", "nginx", "-skein", skein, "-length", "300ms", "-busy", "-out", out)
		text, err := counts.CombinedOutput()
		if row := regexp.MustCompile(`(?m)^\| a bare site \| (skein|nginx)( \| [\d.]+ \([\d.]+ %\)){4}`); err != nil || len(row.FindAll(text, -1)) != 2 {
			t.Errorf("-counts: %v\n%s", err, text)
		}
	}
	if _, err := exec.LookPath("chromium"); err == nil {
		lines := exec.CommandContext(t.Context(), bench, "-lines", "-rows", "first 30|far server|paint", "-peers", "haproxy|nginx", "-skein", skein, "-rounds", "1", "-busy", "-out", out)
		if text, err := lines.CombinedOutput(); err != nil {
			t.Errorf("-lines: %v\n%s", err, text)
		}
	}
	if left, err := os.ReadDir(out); err != nil || len(left) > 0 {
		t.Errorf("a run of some rows wrote %v (%v)", left, err)
	}
}

// The pairs run under the package's units, which a script of the repository sets up.
func TestThePairsOfTheBenchmarkRun(t *testing.T) {
	need.OtherUser(t)
	need.NetworkNamespace(t)
	for _, program := range []string{"haproxy", "keepalived", "debootstrap"} {
		need.Program(t, program)
	}
	skein, bench := build(t)
	t.Chdir("../..")
	const script = `scripts/under-unit && "$0" -pair=1s -skein "$1" -busy -out ""`
	text, err := exec.CommandContext(t.Context(), "sh", "-c", script, bench, skein).CombinedOutput()
	if err != nil || !strings.Contains(string(text), "\n| skein | ") {
		t.Fatalf("got no row for skein: %v\n%s", err, text)
	}
	if !regexp.MustCompile(`\| skein with 100 of them \|.* [1-9]\d* \|\n`).Match(text) {
		t.Errorf("the disk of a busy sticky table has received nothing:\n%s", text)
	}
}
