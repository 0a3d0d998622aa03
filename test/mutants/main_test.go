package main

import (
	"os"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/testkit/need"
)

func TestOnlyChangedLinesAreMutatedAndUntestedOnesSurvive(t *testing.T) {
	need.FullRun(t)
	need.Program(t, "git")
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const old = "package m\nfunc old(a int) bool { return a > 0 }\n"
	write("go.mod", "module m\n")
	write("m.go", old)
	var base string
	for _, command := range []string{"init", "add .", "write-tree"} {
		out, err := git(strings.Fields(command)...)
		if err != nil {
			t.Fatal(err)
		}
		base = strings.TrimSpace(out)
	}
	write("m.go", old+"func sum(a, b int) int { return a + b }\nfunc join(a, b string) string { return a + b }\n")
	write("new.go", "package m\nfunc untested(a bool) bool { return !a }\n")
	if err := os.MkdirAll("internal/child", 0o700); err != nil {
		t.Fatal(err)
	}
	write("internal/child/child.go", "package child\nfunc Not(a bool) bool { return !a }\n")
	write("m_test.go", `package m
import ("testing"; "m/internal/child")
func TestSum(t *testing.T) { if sum(1, 2) != 3 { t.Fail() } }
func TestChild(t *testing.T) { if child.Not(true) { t.Fail() } }
`)

	var out strings.Builder
	o := options{base: base, count: 20, seed: 1}
	if err := run(t.Context(), o, &out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"caught    m.go:3: `a + b` became `a - b`\n          by TestSum in .\n",
		"caught    internal/child/child.go:2: `!a` became `a`\n          by TestChild in .\n",
		"SURVIVED  new.go:2: `!a` became `a`\n",
		"2 caught, 1 survived (seed 1, 4 candidates)\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%swant %q", &out, want)
		}
	}

	write("m.go", old)
	if err := run(t.Context(), o, &out); err == nil || !strings.Contains(err.Error(), "fail without a mutant") {
		t.Errorf("with broken tests: got %v", err)
	}
}

func TestAHangingTestIsNamed(t *testing.T) {
	got := failedTest([]byte(`{"Action":"run","Test":"TestHangs"}
{"Action":"run","Test":"TestPasses"}
{"Action":"pass","Test":"TestPasses"}
{"Action":"fail"}`))
	if want := "TestHangs (unfinished)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
