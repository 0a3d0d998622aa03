package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/testkit/need"
)

// skips collects the tests that have not run. The zero value is empty.
type skips struct {
	byReason map[string][]string
	count    int // of the tests in byReason
	deferred int // tests that are left to `make test-full`
}

// reasonOf returns the first line of a skipped test's last message, which is that of t.Skip.
func reasonOf(output []string) string {
	for _, line := range slices.Backward(output) {
		if place := message.FindString(line); place != "" {
			return strings.TrimSpace(line[len(place):])
		}
	}
	return "the test gives no reason"
}

func (s *skips) add(name, reason string) {
	if reason == need.FullRunReason {
		s.deferred++
		return
	}
	if s.byReason == nil {
		s.byReason = map[string][]string{}
	}
	s.byReason[reason] = append(s.byReason[reason], strings.TrimPrefix(name, "github.com/skeinlb/skein/"))
	s.count++
}

// print writes a line for each reason, and below it a line for each package.
func (s *skips) print(out io.Writer) {
	for _, reason := range slices.Sorted(maps.Keys(s.byReason)) {
		fmt.Fprintln(out, "skipped:", reason)
		byPackage := map[string][]string{}
		for _, name := range s.byReason[reason] {
			pkg, test, _ := strings.Cut(name, " ")
			byPackage[pkg] = append(byPackage[pkg], test)
		}
		for _, pkg := range slices.Sorted(maps.Keys(byPackage)) {
			fmt.Fprintf(out, "    %s: %s", pkg, slices.Min(byPackage[pkg]))
			if more := len(byPackage[pkg]) - 1; more > 0 {
				fmt.Fprintf(out, " and %d more", more)
			}
			fmt.Fprintln(out)
		}
	}
	if s.deferred > 0 {
		fmt.Fprintf(out, "left to `make test-full`: %d slow tests, and whole packages: %s\n", s.deferred,
			"Raft, the node, the API, the commands, the importer, the simulations, the lab and more")
	}
}
