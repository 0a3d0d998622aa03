package arch

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The node stays glue: what has state of its own becomes a subsystem in a directory below it. A
// subsystem imports neither the node nor a sibling, whatever mayImport says.
func TestANodeIsMadeOfSubsystems(t *testing.T) {
	const home, maxFiles = "node", 30
	// These packages have no state of the node. Several subsystems use them.
	shared := []string{"alarm", "feed", "host", "liveness", "nodefile", "serverreach", "vipstate"}
	sources := 0
	for _, f := range files(t) {
		if f.dir == home && !f.test {
			sources++
		}
		if f.dir == home || !below(f.dir, home) {
			continue
		}
		own, _, _ := strings.Cut(strings.TrimPrefix(f.dir, home+"/"), "/")
		for _, imp := range f.ast.Imports {
			target := strings.TrimPrefix(strings.Trim(imp.Path.Value, `"`), module+"/")
			// standalone is a second, smaller node.
			allowed := below(target, home+"/"+own) || own == "standalone" && slices.Contains([]string{home + "/dataplane", home + "/forwarding", home + "/single"}, target)
			allowed = allowed || slices.ContainsFunc(shared, func(p string) bool { return below(target, home+"/"+p) })
			if below(target, home) && !allowed {
				t.Errorf("%s imports %s: take a watch.Value or a small interface in Options instead", f.path, target)
			}
		}
	}
	if sources > maxFiles {
		t.Errorf("%s has %d source files, want at most %d", home, sources, maxFiles)
	}
}

// One package reads node.hcl and the files that it names, so all readers get the same checks.
// standalone is a process without a node.hcl.
func TestOnlyNodefileReadsTheFilesOfAHost(t *testing.T) {
	reads := regexp.MustCompile(`config\.ParseNode\(|inputfile\.(Read|Reread|ReadDirectory)\b`)
	for _, f := range files(t) {
		bound := below(f.dir, "node") || f.dir == "node/service"
		exempt := f.test || f.dir == "node/nodefile" || f.dir == "node/standalone"
		if !bound || exempt {
			continue
		}
		text, err := os.ReadFile("../../" + f.path)
		if err != nil {
			t.Fatal(err)
		}
		if call := reads.Find(text); call != nil {
			t.Errorf("%s has %s: read the file in node/nodefile", f.path, call)
		}
	}
}
