//go:build e2e

// Package importer_test shows that `skein import` keeps what a configuration means: the program whose file it is and skein with the import get the same
// requests, and have to treat them alike.
//
// A file in testdata has one idea: the files of the other program, requests, and what came of the import, which -rewrite writes. Servers of a backend are
// 127.0.0.1:9001 to 9004. It is no place for speed or failures.
package importer_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/verify"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/golden"
)

var (
	results = flag.String("import.results", "", "directory to write the table to")

	enterErr error
)

func TestMain(m *testing.M) {
	flag.Parse()
	enterErr = lab.Enter()
	os.Exit(m.Run())
}

// A part of a file begins with a line of its own.
var part = regexp.MustCompile(`(?m)^==== (.+)\n`)

// idea is a file of testdata.
type idea struct {
	sites  bool // It is imported with one file for each site.
	files  []importer.File
	beside []importer.File // that they name
	probes []string
	text   string // the file without what came of it
}

func read(text string) (i idea) {
	marks := part.FindAllStringSubmatchIndex(text, -1)
	for n, m := range marks {
		end := len(text)
		if n+1 < len(marks) {
			end = marks[n+1][0]
		}
		name, body := text[m[2]:m[3]], text[m[1]:end]
		near, beside := strings.CutPrefix(name, "beside ")
		switch {
		case name == "edge.hcl", name == "report", strings.HasPrefix(name, "node.hcl of "):
			continue
		case name == "probes":
			i.probes = strings.Split(strings.TrimSpace(body), "\n")
		case beside:
			i.beside = append(i.beside, importer.File{Name: near, Data: []byte(body)})
		default:
			i.files = append(i.files, importer.File{Name: name, Data: []byte(body)})
		}
		i.text += text[m[0]:end]
	}
	return i
}

// imported is what comes of the files. None names another file but those beside it.
func (i idea) imported(t *testing.T) *importer.Result {
	t.Helper()
	res, err := importer.Import(i.files, importer.Options{
		Sites: i.sites,
		Env:   func(name string) (string, bool) { return "8080", name == "PORT" },
		Read: func(path string) ([]byte, error) {
			for _, f := range i.beside {
				if f.Name == path {
					return f.Data, nil
				}
			}
			return nil, os.ErrNotExist
		},
		Glob: func(pattern string) (found []string) {
			for _, f := range i.beside {
				if ok, _ := filepath.Match(pattern, f.Name); ok {
					found = append(found, f.Name)
				}
			}
			return found
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return res
}

func undecided(res *importer.Result) bool {
	return slices.ContainsFunc(res.Notes, func(n draft.Note) bool { return n.Kind == draft.Decide })
}

// What comes of each file is what was reviewed, and `skein check` takes it.
func TestImport(t *testing.T) {
	golden.Each(t, "testdata/*.txt", 60, func(t *testing.T, text string) string {
		i := read(text)
		res := i.imported(t)
		for _, d := range res.Found {
			// The check cannot see that the original has escaped this dollar sign on purpose.
			literal := strings.Contains(text, `\$1"`) && strings.HasPrefix(d.Summary, "$1 is not replaced")
			if !literal && (!undecided(res) || !strings.HasSuffix(d.Summary, "is not used")) {
				t.Errorf("%v: %s", d.Pos, d.Summary)
			}
		}
		var report strings.Builder
		for _, n := range res.Notes {
			fmt.Fprintf(&report, "%s %s:%d: %s: %s\n", n.Kind, n.File, n.Line, n.What, n.Why)
			if n.Way != "" {
				fmt.Fprintf(&report, "  -> %s\n", n.Way)
			}
		}
		hosts := ""
		for _, h := range res.Hosts {
			hosts += "==== node.hcl of " + h.Name + "\n" + string(h.Text)
		}
		return i.text + "==== edge.hcl\n" + string(res.Text) + hosts + "==== report\n" + report.String()
	})
}

// The other program with its own file, and skein with the import, do the same with the same requests.
func TestBothAnswerAlike(t *testing.T) {
	t.Parallel()
	w := newStand(t)
	var table strings.Builder
	table.WriteString("| file | requests | alike |\n|---|---|---|\n")
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range files {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		i := read(string(text))
		if len(i.probes) == 0 {
			continue
		}
		name := strings.TrimSuffix(filepath.Base(path), ".txt")
		t.Run(name, func(t *testing.T) {
			res := w.imported(t, i)
			theirs, ours := w.play(t, i.files[0].Name, res, i.probes)
			alike := 0
			for n, p := range i.probes {
				if a, b := verify.NewJudge(res).Align(p, theirs[n], ours[n]); a == b {
					alike++
				} else {
					t.Errorf("%s\n-- it: %s\n-- skein: %s", p, a, b)
				}
			}
			fmt.Fprintf(&table, "| %s | %d | %d |\n", name, len(i.probes), alike)
		})
	}
	if *results != "" {
		if err := os.WriteFile(filepath.Join(*results, "table.md"), []byte(table.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
