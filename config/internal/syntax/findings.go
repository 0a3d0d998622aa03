package syntax

import (
	"cmp"
	"fmt"
	"sort"

	"github.com/hashicorp/hcl/v2"

	"github.com/skeinlb/skein/internal/config"
)

// MaxLine bounds the source lines that findings show. Nobody writes longer ones.
const MaxLine = 16 << 10

// findings are those of one severity. They come in any order, and the first in the order of the file are kept.
type findings struct {
	Kept  config.Diagnostics // fewer than 2*MaxFindings, unless All is set
	All   bool               // All findings are kept, for a program that acts on each.
	Total int
	full  bool
	last  config.Pos        // once full: what lies behind is not kept
	next  config.Diagnostic // once full: the first that was not kept
}

// Count counts a finding at p. It tells whether that is worth a closer look.
func (f *findings) Count(p config.Pos) bool {
	f.Total++
	if f.full && !posBefore(p, f.last) {
		if posBefore(p, f.next.Pos) {
			f.next.Pos = p
		}
		return false
	}
	return true
}

// lastAt tells whether the newest finding is at p.
func (f *findings) lastAt(p config.Pos) bool {
	return len(f.Kept) > 0 && f.Kept[len(f.Kept)-1].Pos == p
}

func (f *findings) Add(d config.Diagnostic) {
	f.Kept = append(f.Kept, d)
	if f.All || len(f.Kept) < 2*config.MaxFindings {
		return
	}
	sortDiagnostics(f.Kept)
	if next := f.Kept[config.MaxFindings]; !f.full || posBefore(next.Pos, f.next.Pos) {
		f.next = next
	}
	f.Kept = f.Kept[:config.MaxFindings]
	f.full, f.last = true, f.Kept[config.MaxFindings-1].Pos
}

func posBefore(p, o config.Pos) bool {
	return cmp.Or(cmp.Compare(p.File, o.File), p.Line-o.Line, p.Column-o.Column) < 0
}

// Found returns what was found, in the order of the file. Where the list ends before the findings do, its last one says how many more there are.
func (s *Source) Found() config.Diagnostics {
	var all config.Diagnostics
	for _, f := range []*findings{&s.Errors, &s.warnings} {
		sortDiagnostics(f.Kept)
		if left := f.Total - config.MaxFindings; left > 0 && !f.All {
			if !f.full || len(f.Kept) > config.MaxFindings && posBefore(f.Kept[config.MaxFindings].Pos, f.next.Pos) {
				f.next = f.Kept[config.MaxFindings]
			}
			more := config.Diagnostic{Severity: f.next.Severity, Pos: f.next.Pos, Width: 1}
			more.Line = s.lineAt(more.Pos)
			more.Summary = fmt.Sprintf("and %d more after this line", left)
			more.Hint = "correct the first ones first: they may cause the others"
			f.Kept = append(f.Kept[:config.MaxFindings:config.MaxFindings], more)
		}
		all = append(all, f.Kept...)
	}
	sortDiagnostics(all)
	return all
}

// shownLine is the line of the latest finding. Those of one long list share its text.
type shownLine struct {
	number int
	text   string
}

// line is a source line as findings show it, from 1; "" when it is too long for that.
func (s *Source) line(n int) string {
	if len(s.lines[n-1]) > MaxLine {
		return ""
	}
	if s.shown.number != n {
		s.shown = shownLine{n, string(s.lines[n-1])}
	}
	return s.shown.text
}

// Told tells whether a mistake at rng would be among those that are told one by one. Who makes hints with much work asks first.
func (s *Source) Told(rng hcl.Range) bool {
	if s.Errors.All { // Such a hint for each of many mistakes would take quadratic time.
		return s.Errors.Total < config.MaxFindings
	}
	return !s.Errors.full || posBefore(s.Pos(rng), s.Errors.last)
}

// sortDiagnostics puts the findings in the order of the file; those of one place stay in the order in which they were found.
func sortDiagnostics(ds config.Diagnostics) {
	sort.SliceStable(ds, func(i, j int) bool { return posBefore(ds[i].Pos, ds[j].Pos) })
}
