package evidence

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Whatever a host has, each file has a text within its bounds or says why not.
func TestEveryFileHasATextOrAReason(t *testing.T) {
	all := map[string]File{}
	for _, f := range append(Process(), Host(t.Context(), "netdev no-such-table")...) {
		if len(f.Text) > MaxFile+100 || len(f.Text) == 0 && f.Err == nil && f.Name != "host/rules.txt" && f.Name != "host/neighbours.txt" {
			t.Errorf("%s: %d bytes, %v", f.Name, len(f.Text), f.Err)
		}
		all[f.Name] = f
	}
	for name, want := range map[string]string{
		"process/goroutines.txt": "TestEveryFileHasATextOrAReason", "process/limits.txt": "Max open files", "host/sysctl.txt": "kernel.osrelease = ", "host/addresses.txt": "127.0.0.1/8",
	} {
		if !strings.Contains(string(all[name].Text), want) {
			t.Errorf("%s does not have %q", name, want)
		}
	}
	if all["host/nft-no-such-table.txt"].Err == nil {
		t.Error("there is a table of that name")
	}
}

func TestLongTextsAreCut(t *testing.T) {
	long := []byte(strings.Repeat("a", MaxFile) + "end")
	if end := string(Cut(long, true)); len(end) != MaxFile || !strings.HasSuffix(end, "aend") {
		t.Errorf("the end of a log: %d bytes", len(end))
	}
	if head := string(Cut(long, false)); !strings.HasSuffix(head, "a\n(cut here)\n") || len(long) != MaxFile+3 || string(long[MaxFile:]) != "end" {
		t.Errorf("anything else: %d bytes", len(head))
	}
}

func waitForNobody() { <-make(chan struct{}) }

func TestALeakedGoroutineIsListed(t *testing.T) {
	go waitForNobody()
	for {
		files := Process()
		goroutines := files[slices.IndexFunc(files, func(f File) bool { return f.Name == "process/goroutines.txt" })].Text
		if !regexp.MustCompile(`\[chan receive.*\n.*waitForNobody`).Match(goroutines) {
			continue // The goroutine has not blocked yet.
		}
		leaks := string(files[slices.IndexFunc(files, func(f File) bool { return f.Name == LeakFile })].Text)
		if !strings.HasPrefix(leaks, "goroutineleak profile: total 1\n") || !strings.Contains(leaks, "waitForNobody") {
			t.Errorf("got these leaks, want only waitForNobody:\n%s", leaks)
		}
		return
	}
}
