// Package syntax reads HCL, and reports mistakes with hints. A [Source] is one file with its
// findings, and a [Body] is one block, whose words the caller asks for. The package also formats a
// text, and withholds its secrets.
//
// It does not decide which words a block takes. The packages settings and parse do.
package syntax

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/config"
)

// Source is one file with what was found in it so far.
type Source struct {
	AllowLists [][]Text // The names in each allow that has no networks of its own.

	File  string
	Src   []byte
	lines [][]byte      // without their line ends
	Parts []config.Part // The text has these files of a directory; nil: it is one file.

	Trees *Trees // The files of a directory are taken from it; nil: the text is parsed as a whole.

	Errors, warnings findings
	shown            shownLine

	// Words has every word that a kind of block takes, unless it is nil. The tests of the reference
	// set it.
	Words map[string][]string
	// WordLevels has the declared levels by "KIND: WORD", unless it is nil. Only tests set it.
	WordLevels map[string]int

	FrontendWords []string // Hints name the place of these. The parser sets them from their table.

	Origins map[*hclsyntax.Block]string // Findings call the blocks of an expansion so.

	Levelled []config.LevelledWord // The text uses these words, which older nodes cannot read.

	Environment      LookupEnv // nil: env() works only for secrets.
	WantsEnvironment bool      // The text has env() in another place.

	Stored bool // A cluster has accepted the text, so no newer limit applies to it.

	Texts    map[int]string // long ones, by the byte where they begin (heredoc.go)
	TextEnds map[int]int    // where each of them ends, by the end of the empty string in its place

	// Of characters that cannot be seen (unseen.go).
	hidden bool      // there are some
	blanks []blanked // those that the parser sees as blanks, in written order
}

func NewSource(file string, src []byte) *Source {
	lines := bytes.Split(src, []byte("\n"))
	for i, l := range lines {
		lines[i] = bytes.TrimSuffix(l, []byte("\r"))
	}
	return &Source{File: file, Src: src, lines: lines, Parts: config.PartsOf(src)}
}

// Parse reads the syntax. It returns nil when the tree is not worth looking at.
func (s *Source) Parse() *hclsyntax.Body {
	start := hcl.Range{Filename: s.File, Start: hcl.InitialPos, End: hcl.InitialPos}
	if len(s.Src) > config.MaxSize {
		s.Errorf(start, "write one file for each cluster", "the file has %d bytes, more than %d", len(s.Src), config.MaxSize)
		return nil
	}
	if !s.IsText() || !s.Stored && !s.hasLineFeeds() {
		return nil
	}
	if signs(s.Src) > config.MaxSigns {
		s.Errorf(start, "delete empty lines", "the file has more than %d line ends and punctuation marks", config.MaxSigns)
		return nil
	}
	if t := bytes.TrimLeft(s.Src, " \t\r\n"); strings.HasSuffix(s.File, ".json") || len(t) > 0 && t[0] == '{' {
		if s.foreignText() {
			return nil
		}
		s.Errorf(start, `write HCL: frontend "shop" { ... }`, "JSON is not supported by this version")
		return nil
	}
	if !s.blank() {
		return nil
	}
	if tree := s.JoinTrees(); tree != nil {
		return tree
	}
	if !s.shallow() {
		return nil
	}
	folded := s.Fold()
	if !s.Stored && !s.fewPieces(folded) {
		return nil
	}
	f, diags := hclsyntax.ParseConfig(folded, s.File, hcl.InitialPos)
	if diags.HasErrors() && s.foreignText() {
		return nil
	}
	for _, d := range diags {
		s.syntax(d)
		if d.Summary == "Invalid multi-line string" {
			break // from here on the parser takes strings for text and text for strings
		}
	}
	for _, d := range diags {
		// After any other syntax error the tree lacks parts, and what is said about it would be wrong.
		if d.Severity == hcl.DiagError && d.Summary != attributeRedefined {
			return nil
		}
	}
	return f.Body.(*hclsyntax.Body)
}

// signs counts the line ends and punctuation marks of a text, each of which can be a token.
func signs(src []byte) int {
	n := 0
	for _, c := range src {
		if c == '\n' || c > ' ' && c < 0x7f && !WordByte(c) && c != '.' && c != ':' {
			n++
		}
	}
	return n
}

// IsText refuses a program, a picture or UTF-16 with one finding: the parser would have one for nearly every byte.
func (s *Source) IsText() bool {
	if utf8.Valid(s.Src) && bytes.IndexByte(s.Src, 0) < 0 {
		return true
	}
	for i, line := range s.lines {
		for at := 0; at < len(line); {
			r, n := utf8.DecodeRune(line[at:])
			if r != 0 && (r != utf8.RuneError || n > 1) {
				at += n
				continue
			}
			p := hcl.Pos{Line: i + 1, Column: utf8.RuneCount(line[:at]) + 1}
			s.Errorf(hcl.Range{Filename: s.File, Start: p, End: p}, "save it as UTF-8", "this text is not UTF-8")
			return false
		}
	}
	return true
}

// attributeRedefined is the one finding of the HCL parser after which the tree is whole.
const attributeRedefined = "Attribute redefined"

// placeInDetail finds the line in what HCL says of a second attribute: "... was already set at edge.hcl:2,3-10."
var placeInDetail = regexp.MustCompile(`:(\d+),\d+-\d+\.`)

// syntax takes over a finding of the HCL parser, in our words: what HCL calls an argument is an attribute everywhere else.
func (s *Source) syntax(d *hcl.Diagnostic) {
	rng := hcl.Range{Filename: s.File, Start: hcl.InitialPos, End: hcl.InitialPos}
	if d.Subject != nil {
		rng = *d.Subject
	}
	if d.Severity == hcl.DiagError && !s.Told(rng) {
		s.Errors.Count(s.Pos(rng))
		return
	}
	ours := strings.NewReplacer("An argument", "An attribute", "an argument", "an attribute", "Argument", "Attribute", "argument", "attribute",
		"the language", "the configuration language")
	summary, hint := ours.Replace(d.Summary), strings.TrimSuffix(ours.Replace(d.Detail), ".")
	if r, n := utf8.DecodeRuneInString(summary); n > 0 {
		summary = string(unicode.ToLower(r)) + summary[n:]
	}
	if r, n := utf8.DecodeRuneInString(hint); n > 0 {
		hint = string(unicode.ToLower(r)) + hint[n:]
	}
	switch {
	case d.Summary == "Invalid multi-line string", d.Summary == "Unterminated template string", d.Summary == "Unterminated string literal":
		summary, hint = "this string is not terminated", `close it with " on the same line; write \n for a line break`
	case d.Summary == attributeRedefined:
		summary = fmt.Sprintf("attribute %q is set twice", rng.SliceBytes(s.Src))
		if m := placeInDetail.FindStringSubmatch(d.Detail); m != nil {
			line, _ := strconv.Atoi(m[1])
			hint = fmt.Sprint("the first is in line ", s.Located(line, 1).Line)
		}
	case strings.Contains(summary, "template"), strings.Contains(summary, "interpolation"), strings.Contains(summary, "directive"):
		hint = templateHint
	case d.Summary == "Invalid escape sequence":
		hint = `write a backslash twice in quotes: "\\.php$"`
	case s.explain(&rng, &summary, &hint):
	case s.punctuated(d, rng, &summary, &hint):
	case d.Summary == "Unexpected comma after argument":
		hint = "write several values in brackets: [80, 8080]; an attribute ends with its line"
	case d.Summary == "Invalid expression" && s.Errors.lastAt(s.Pos(rng)):
		return // the scanner has said what it is
	}
	if n := len(s.Errors.Kept); n > 0 {
		switch last := s.Errors.Kept[n-1]; {
		case last.Summary == summary && last.Pos == s.Pos(rng):
			return // the scanner and the parser stumble over the same thing
		case hint == closingQuote && last.Pos.Line == s.Pos(rng).Line && strings.HasSuffix(last.Summary, notAQuote):
			return // the opening one is reported, with the whole value
		}
	}
	if d.Severity == hcl.DiagWarning {
		s.Warnf(rng, hint, "%s", summary)
		return
	}
	s.Errorf(rng, hint, "%s", summary)
}

// explain finds out what a person has meant where the HCL parser only says what it has expected.
func (s *Source) explain(rng *hcl.Range, summary, hint *string) bool {
	wrong, right := s.operator(*rng)
	if right == "" {
		wrong, right = s.misquoted(*rng)
	}
	if right == "" {
		*rng, wrong, right = s.unquoted(*rng)
	}
	if right == "" {
		return false
	}
	*summary, *hint = wrong, right
	return true
}

func (s *Source) Errorf(rng hcl.Range, hint, format string, args ...any) {
	summary := fmt.Sprintf(format, args...)
	if s.repeats(&s.Errors, rng, summary) || !s.Errors.Count(s.Pos(rng)) {
		return
	}
	if what := s.hiddenIn(rng); what != "" {
		hint = what
	}
	s.Errors.Add(s.Finding(config.Error, rng, hint, summary))
}

func (s *Source) Warnf(rng hcl.Range, hint, format string, args ...any) {
	summary := fmt.Sprintf(format, args...)
	if !s.repeats(&s.warnings, rng, summary) && s.warnings.Count(s.Pos(rng)) {
		s.warnings.Add(s.Finding(config.Warning, rng, hint, summary))
	}
}

// repeats reports whether f has a finding already. An expansion can use the same words twice.
func (s *Source) repeats(f *findings, rng hcl.Range, summary string) bool {
	return len(s.Origins) > 0 && slices.ContainsFunc(f.Kept, func(d config.Diagnostic) bool { return d.Summary == summary && d.Pos == s.Pos(rng) })
}

func (s *Source) Finding(sev config.Severity, rng hcl.Range, hint, summary string) config.Diagnostic {
	d := config.Diagnostic{Severity: sev, Pos: s.Pos(rng), Summary: config.Cut(summary), Hint: config.Cut(hint), Width: 1}
	d.Line = s.lineAt(d.Pos)
	switch {
	case rng.End.Line == rng.Start.Line && rng.End.Column > rng.Start.Column:
		d.Width = max(1, s.column(rng.End)-d.Pos.Column)
	case rng.End.Line > rng.Start.Line:
		d.Width = max(1, utf8.RuneCountInString(d.Line)-d.Pos.Column+1)
	}
	return d
}

// Pos is where a person finds the beginning of rng.
func (s *Source) Pos(rng hcl.Range) config.Pos {
	line := max(1, rng.Start.Line)
	if line > len(s.lines) || line == len(s.lines) && line > 1 && len(s.lines[line-1]) == 0 {
		// The end of a file whose last line is complete: point behind that line.
		line = max(1, min(len(s.lines), line)-1)
		return s.Located(line, utf8.RuneCount(s.lines[line-1])+1)
	}
	return s.Located(line, max(1, s.column(rng.Start)))
}
