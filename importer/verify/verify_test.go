package verify

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

func TestFilesAreServedBelowAnAliasAndWithAnyUmask(t *testing.T) {
	b := &Bench{Dir: t.TempDir()}
	defer syscall.Umask(syscall.Umask(0o077))
	b.Fill([]string{b.Dir}, []string{"/static/private/b.txt"})
	for _, name := range []string{"a.txt", "static", "private/b.txt"} {
		if info, err := os.Stat(filepath.Join(b.Dir, name)); err != nil || info.Mode()&0o004 == 0 {
			t.Errorf("%s is not public: %v", name, err)
		}
	}
}

func TestManyRootsKeepTheBasicFiles(t *testing.T) {
	b := &Bench{Dir: t.TempDir()}
	outside := slices.Repeat([]string{t.TempDir()}, maxFiles/3-1) // A bench writes nothing there.
	b.Fill(append(outside, b.Dir), []string{"/", "/long/one", "/long/two", "/long/three"})
	if _, err := os.Stat(filepath.Join(b.Dir, "index.html")); err != nil {
		t.Error(err)
	}
}

func TestOnlyThePortOfTheProbeMayDiffer(t *testing.T) {
	for port, want := range map[int]int{8080: 0, 8443: 1} {
		theirs := fmt.Sprintf("301 Location=http://b.test:%d/b", port)
		got := testJudge().Compare([]Probe{{Line: "GET http://a.test:8080/a"}}, []string{theirs}, []string{"301 Location=http://b.test/b"})
		if len(got) != want {
			t.Errorf("port %d: got %v, want %d differences", port, got, want)
		}
	}
}
