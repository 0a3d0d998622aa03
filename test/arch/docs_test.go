package arch

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Pages that say where things stand. What they name in backquotes as a file, a folder or a pattern of files must be there: from the root of the
// tree, beside the page, or, by its name alone, somewhere below that or in node.
var pages = []string{"docs/ARCHITECTURE.md", "engine/proxy/DESIGN.md", "engine/loop/DESIGN.md", "engine/internal/exchange/DESIGN.md",
	"vip/internal/lease/DESIGN.md", "vip/internal/guard/DESIGN.md", "vip/internal/handover/DESIGN.md", "cluster/internal/store/DESIGN.md",
	"cluster/internal/membership/DESIGN.md", "vip/DESIGN.md", "state/DESIGN.md", "cluster/DESIGN.md", "engine/DESIGN.md",
	"cluster/internal/raftnet/DESIGN.md", "internal/DESIGN.md", "node/DESIGN.md", "test/README.md"}

var (
	quoted = regexp.MustCompile("`([^`\n]+)`")
	aFile  = regexp.MustCompile(`^[a-z0-9_./*-]+\.(go|md|txt|json|hex)$`)
	aDir   = regexp.MustCompile(`^(admin|api|cluster|cmd|config|demo|docs|engine|healthcheck|importer|internal|node|packaging|scripts|state|test|vagrant|vip)(/[a-z0-9_-]+)*/?$`)
)

func TestPagesNameOnlyFilesThatAreThere(t *testing.T) {
	all := paths(t)
	for _, page := range pages {
		text, err := os.ReadFile(filepath.Join("../..", page))
		if err != nil {
			t.Error(err)
			continue
		}
		seen := 0
		for _, m := range quoted.FindAllStringSubmatch(string(text), -1) {
			if name := strings.TrimSuffix(m[1], "/"); aFile.MatchString(name) || aDir.MatchString(name) {
				if seen++; !names(all, page, name) {
					t.Errorf("%s names %s, which is not there", page, m[1])
				}
			}
		}
		if seen == 0 {
			t.Errorf("%s names no file: the test does not read it", page)
		}
	}
}

// names reports whether a page names one of all.
func names(all []string, page, name string) bool {
	top, _, _ := strings.Cut(page, "/") // The design of a subpackage continues that of its parent.
	return slices.ContainsFunc(all, func(path string) bool {
		for _, from := range []string{"", filepath.Dir(page) + "/", top + "/"} {
			if ok, _ := filepath.Match(from+name, path); ok {
				return true
			}
		}
		ok, _ := filepath.Match(name, filepath.Base(path))
		return ok && (below(path, filepath.Dir(page)) || top != "internal" && below(path, top) || below(path, "node"))
	})
}

// paths are all files and folders of the tree.
func paths(t *testing.T) (all []string) {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != root && strings.HasPrefix(d.Name(), ".") {
			return filepath.SkipDir
		}
		rel, err := filepath.Rel(root, path)
		all = append(all, filepath.ToSlash(rel))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var flow = regexp.MustCompile(`(?m)^func \(n \*Node\) couple([A-Z][A-Za-z]*)\(ctx context\.Context\)`)

// Package node connects the packages, and somebody who looks for one of its flows looks for a file of that name: coupleConfig is in couple_config.go, and
// nothing else that couples is.
func TestFlowsStandInFilesNamedAfterThem(t *testing.T) {
	files, err := filepath.Glob("../../node/*.go")
	if err != nil {
		t.Fatal(err)
	}
	seen := 0
	for _, path := range files {
		name := filepath.Base(path)
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		src, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		found := flow.FindAllStringSubmatch(string(src), -1)
		seen += len(found)
		for _, m := range found {
			if want := "couple_" + strings.ToLower(m[1]) + ".go"; name != want {
				t.Errorf("couple%s stands in %s, want %s", m[1], name, want)
			}
		}
		if strings.HasPrefix(name, "couple_") && len(found) != 1 {
			t.Errorf("%s has %d flows, want one", name, len(found))
		}
	}
	if seen < 5 {
		t.Errorf("only %d flows found: the test does not read them", seen)
	}
}
