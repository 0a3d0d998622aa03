package arch

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

// A fact that no code uses would be an alarm in the manual that never comes.
func TestEveryFactIsUsed(t *testing.T) {
	declaration, use := regexp.MustCompile(`(\w+) += declare\(`), regexp.MustCompile(`fact\.(\w+)`)
	var declared []string
	used := map[string]bool{}
	for _, f := range files(t) {
		if f.test || !slices.ContainsFunc([]string{"admin", "api", "internal", "node"}, func(dir string) bool { return below(f.dir, dir) }) {
			continue
		}
		src, err := os.ReadFile("../../" + f.path)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range use.FindAllSubmatch(src, -1) {
			used[string(m[1])] = true
		}
		if f.dir == "internal/fact" {
			for _, m := range declaration.FindAllSubmatch(src, -1) {
				declared = append(declared, string(m[1]))
			}
		}
	}
	if len(declared) == 0 {
		t.Fatal("internal/fact declares nothing")
	}
	for _, name := range declared {
		if !used[name] {
			t.Errorf("no code uses fact.%s", name)
		}
	}
}
