package arch

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The node stays glue: what has state of its own becomes a subsystem in a directory below it. A
// subsystem imports neither the node nor a sibling.
func TestANodeIsMadeOfSubsystems(t *testing.T) {
	const maxFiles = 30
	// These packages have no state of the node. Several subsystems use them.
	shared := []string{"acme", "feed", "host", "liveness", "mute", "nodefile", "serverreach", "vipstate"}
	subsystem := func(dir string) string {
		name, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(dir, "node/"), "internal/"), "/")
		return name
	}
	sources := 0
	for _, f := range files(t) {
		if f.dir == "node" && !f.test {
			sources++
		}
		// service and hostcheck start and check the node, so they lie above it.
		own := subsystem(f.dir)
		if !below(f.dir, "node") || slices.Contains([]string{"node", "service", "hostcheck"}, own) {
			continue
		}
		allowed := append([]string{own}, shared...)
		if own == "standalone" { // It is a second, smaller node.
			allowed = append(allowed, "dataplane", "forwarding", "single")
		}
		for _, target := range ownImports(f) {
			if below(target, "node") && !slices.Contains(allowed, subsystem(target)) {
				t.Errorf("%s imports %s: take a watch.Value or a small interface in Options instead", f.path, target)
			}
		}
	}
	if sources > maxFiles {
		t.Errorf("node has %d source files, want at most %d", sources, maxFiles)
	}
}

// One package reads node.hcl and the files that it names, so all readers get the same checks.
// standalone is a process without a node.hcl, hostcheck also checks files that are not installed,
// and the parent reads as root.
func TestOnlyNodefileReadsTheFilesOfAHost(t *testing.T) {
	reads := regexp.MustCompile(`config\.ParseNode\(|inputfile\.(Read|Reread|ReadDirectory)\b`)
	for _, f := range files(t) {
		exempt := []string{"node/nodefile", "node/standalone", "node/hostcheck", "node/parent"}
		if f.test || !below(f.dir, "node") || slices.Contains(exempt, f.dir) {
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
