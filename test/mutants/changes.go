package main

import (
	"cmp"
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// testCode matches tests and the code that only tests and the demo use.
var testCode = regexp.MustCompile(`_test\.go$|^(test|demo)/|^internal/(testkit|lab)/|(^|/)(testdata|\w+test)/`)

// hunk matches the first line and the length of the new side of a hunk.
var hunk = regexp.MustCompile(`(?m)^@@ \S+ \+(\d+)(?:,(\d+))? @@`)

// candidates returns the mutants of all product code that differs from base, in a stable order.
func candidates(base string, paths []string) ([]mutant, error) {
	changed, err := changedLines(base)
	if err != nil {
		return nil, err
	}
	list, err := git(append([]string{"ls-files", "-t", "--cached", "--others", "--exclude-standard", "--"}, paths...)...)
	if err != nil {
		return nil, err
	}
	var all []mutant
	for line := range strings.Lines(list) {
		status, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		whole := base == "none" || status == "?" // No diff has an untracked file.
		if !whole && changed[file] == nil || !isProduct(file) {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		mutants, err := mutantsOf(file, string(source))
		if err != nil {
			return nil, err
		}
		for _, m := range mutants {
			if whole || slices.Contains(changed[file], m.line) {
				all = append(all, m)
			}
		}
	}
	return all, nil
}

func isProduct(file string) bool {
	compiled, _ := build.Default.MatchFile(filepath.Split(file)) // A deleted file does not match.
	return compiled && strings.HasSuffix(file, ".go") && !testCode.MatchString(file)
}

// changedLines returns the numbers of the lines that differ from base, by file. The lines of a file
// that was only renamed do not count.
func changedLines(base string) (map[string][]int, error) {
	changed := map[string][]int{}
	if base == "none" {
		return changed, nil
	}
	diff, err := git("diff", "--unified=0", "--find-renames", "--no-prefix", "--no-color", "--no-ext-diff", base, "--", "*.go")
	if err != nil {
		return nil, err
	}
	for _, part := range strings.Split(diff, "\n+++ ")[1:] {
		file, hunks, _ := strings.Cut(part, "\n")
		for _, h := range hunk.FindAllStringSubmatch(hunks, -1) {
			first, _ := strconv.Atoi(h[1]) // The pattern matches only digits.
			length, _ := strconv.Atoi(cmp.Or(h[2], "1"))
			for i := range length {
				changed[file] = append(changed[file], first+i)
			}
		}
	}
	return changed, nil
}

func git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}
