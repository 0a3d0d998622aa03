package syntax

import (
	"bytes"
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/config"
)

// LongText is how many lines a text of <<EOT has from which on it is read here: the parser's time for one grows with the square of its lines.
const LongText = 200

var unescapeTemplate = strings.NewReplacer("$${", "${", "%%{", "%{")

// Fold returns the source with an empty string and blanks in the place of each long text. All else
// keeps its place. What the texts say is noted for literal, and where they end for Withhold.
func (s *Source) Fold() []byte {
	if bytes.Count(s.Src, []byte("\n")) < LongText || !bytes.Contains(s.Src, []byte("<<")) {
		return s.Src
	}
	tokens, _ := hclsyntax.LexConfig(s.Src, s.File, hcl.InitialPos)
	var out []byte
	for i, t := range tokens {
		if t.Type != hclsyntax.TokenOHeredoc {
			continue
		}
		end := i + 1
		for end < len(tokens) && tokens[end].Type == hclsyntax.TokenStringLit {
			end++
		}
		opening := bytes.TrimRight(t.Bytes, "\r\n")
		if end-i-1 < LongText {
			continue
		}
		if end == len(tokens) || tokens[end].Type == hclsyntax.TokenEOF {
			if out == nil {
				out = s.Src
			}
			return out[:t.Range.End.Byte] // The text has no end. The parser reports that without its lines too.
		}
		if tokens[end].Type != hclsyntax.TokenCHeredoc {
			continue // It has a template in it.
		}
		text := string(s.Src[t.Range.End.Byte:tokens[end].Range.Start.Byte])
		if bytes.HasPrefix(opening, []byte("<<-")) {
			if strings.ContainsFunc(text, func(r rune) bool { return config.Unseen(r) || r == '\v' || r == '\f' }) {
				continue // blanks of other widths may indent it
			}
			text = unindented(text)
		}
		if out == nil {
			out, s.Texts, s.TextEnds = bytes.Clone(s.Src), map[int]string{}, map[int]int{}
		}
		from, to := t.Range.Start.Byte, tokens[end].Range.End.Byte
		for j, c := range out[from:to] {
			if c != '\n' && c != '\r' {
				out[from+j] = ' '
			}
		}
		copy(out[from:], `""`)
		s.Texts[from], s.TextEnds[from+len(`""`)] = unescapeTemplate.Replace(text), to
	}
	if out == nil {
		return s.Src
	}
	return out
}

// MaxPieces bounds the strings that fold leaves to the parser. Each line, $ and % begins a piece,
// and the parser's time grows with the square of a string's pieces. This many take about a second.
const MaxPieces = 20_000

// mostPieces bounds the pieces of all strings of a text, without its tokens.
func mostPieces(text []byte) int {
	most := 2 * (bytes.Count(text, []byte("$")) + bytes.Count(text, []byte("%")))
	if bytes.Contains(text, []byte("<<")) {
		most += bytes.Count(text, []byte("\n"))
	}
	return most
}

// fewPieces refuses a source whose strings together would take longer than one of MaxPieces.
func (s *Source) fewPieces(folded []byte) bool {
	if mostPieces(folded) < MaxPieces {
		return true
	}
	tokens, _ := hclsyntax.LexConfig(folded, s.File, hcl.InitialPos)
	depth, pieces, work := 0, 0, 0
	var begin hcl.Range
	for _, t := range tokens {
		switch t.Type {
		case hclsyntax.TokenOQuote, hclsyntax.TokenOHeredoc:
			if depth == 0 {
				begin, pieces = t.Range, 0
			}
			depth++
		case hclsyntax.TokenCQuote, hclsyntax.TokenCHeredoc:
			depth = max(0, depth-1)
		case hclsyntax.TokenQuotedLit, hclsyntax.TokenStringLit:
			work += 2*pieces + 1 // So a string counts the square of its pieces.
			pieces++
		}
		if work > MaxPieces*MaxPieces {
			s.Errorf(begin, "write it as <<EOT, in several lines and without ${...}", "this text is too long: its lines, $ and %% cut it into too many pieces; the limit is %d", MaxPieces)
			return false
		}
	}
	return true
}

// openings returns a text without the blanks that editors and people leave behind <<EOT, where the parser takes none, and behind the EOT
// of its end. What stands between the two stays as it is.
func openings(src []byte) []byte {
	if !bytes.Contains(src, []byte("<<")) {
		return src
	}
	var out, end []byte // end: what closes the text that the line is in
	for line := range bytes.Lines(src) {
		bare := bytes.TrimRight(line, "\r\n")
		if m := opening().FindSubmatch(bare); end != nil {
			if bytes.Equal(bytes.TrimSpace(bare), end) {
				out = append(out, bytes.TrimRightFunc(bare, unicode.IsSpace)...)
				line, end = line[len(bare):], nil
			}
		} else if m != nil {
			out = append(out, m[1]...)
			line, end = line[len(bare):], m[2]
		}
		out = append(out, line...)
	}
	return out
}

// opening is a line that opens a text, with the blanks behind it apart. Nothing in it is a comment or in quotes.
var opening = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([^"#]*<<-?([\pL_][\pL\pN_-]*))[\s\p{Z}]*$`)
})

// unindented takes away the indentation that all lines of a text share, as <<- asks for; empty lines have none.
func unindented(text string) string {
	shared := -1
	indentation := func(line string) int {
		if strings.TrimSpace(line) == "" {
			return -1
		}
		return len(line) - len(strings.TrimLeftFunc(line, unicode.IsSpace))
	}
	for line := range strings.Lines(text) {
		if n := indentation(line); n >= 0 && (shared < 0 || n < shared) {
			shared = n
		}
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		if indentation(line) > 0 {
			line = line[shared:]
		}
		b.WriteString(line)
	}
	return b.String()
}
