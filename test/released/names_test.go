package released

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/need"
	"github.com/skeinlb/skein/internal/testkit/testbinary"
	"github.com/skeinlb/skein/test/released/names"
)

// Whatever somebody has written against the last release works with this one: each word, verb, flag,
// route, JSON field, alarm and metric is still there. scripts/apidiff checks the Go packages.
//
// SKEIN_NAMES=FILE writes the names of this tree to a file, for the next release.
func TestNothingThatWasReleasedIsGone(t *testing.T) {
	need.FullRun(t)
	now, err := names.Of("../..", testbinary.Path(t))
	if err != nil {
		t.Fatal(err)
	}
	if file := os.Getenv("SKEIN_NAMES"); file != "" {
		if err := os.WriteFile(file, []byte(strings.Join(now, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	files, err := filepath.Glob("testdata/*-names.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("%v, %v: want the list of the last release", files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for name := range strings.Lines(string(text)) {
			if _, there := slices.BinarySearch(now, strings.TrimSpace(name)); !there {
				t.Errorf("%s has, and this version has not: %s", strings.TrimSuffix(filepath.Base(file), "-names.txt"), name)
			}
		}
	}
}

// Each file has the configurations of a release's manual, with a line "---" between them.
func TestTheConfigurationsOfReleasedManualsAreAccepted(t *testing.T) {
	files, err := filepath.Glob("testdata/*-examples.txt")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for example := range strings.SplitSeq(string(text), "\n---\n") {
			if _, diags := config.Parse(file, []byte(example+"\n")); diags.HasErrors() {
				t.Errorf("%v\n%s", diags, example)
			}
		}
	}
}
