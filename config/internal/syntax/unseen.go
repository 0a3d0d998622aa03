package syntax

import (
	"bytes"
	"fmt"
	"sort"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/skeinlb/skein/internal/config"
)

// Characters that cannot be seen come with text from web pages, chats and word processors. Between words a blank of another width is a
// blank, and what has no width is nothing. Everywhere else they are named, with their place.

var unseenNames = map[rune]string{
	0x0085: "line end", 0x00a0: "no-break space", 0x00ad: "soft hyphen", 0x2007: "figure space", 0x2009: "thin space",
	0x200b: "zero-width space", 0x200c: "zero-width non-joiner", 0x200d: "zero-width joiner", 0x200e: "left-to-right mark",
	0x200f: "right-to-left mark", 0x2028: "line separator", 0x2029: "paragraph separator", 0x202f: "narrow no-break space",
	0x2060: "word joiner", 0x3000: "ideographic space", 0xfeff: "byte-order mark",
}

func unseenName(r rune) string {
	name := unseenNames[r]
	if name == "" {
		name = "invisible character"
	}
	return fmt.Sprintf("%s (U+%04X)", name, r)
}

// blanked is a character of the source that the parser sees as blanks, one for each of its bytes.
type blanked struct {
	at    hcl.Pos
	extra int // columns that it has more for the parser than for a person, all before it included
}

// blank gives the parser blanks for what cannot be seen between words. Every byte keeps its place. It reports what stands within a word, and
// line ends of other kinds, and returns false then.
func (s *Source) blank() bool {
	if bytes.IndexFunc(s.Src, config.Unseen) < 0 {
		return true
	}
	tokens, _ := hclsyntax.LexConfig(s.Src, s.File, hcl.InitialPos)
	clean, good := bytes.Clone(s.Src), true
	var blanks []blanked
	extra := 0
	for _, t := range tokens {
		r, n := utf8.DecodeRune(t.Bytes)
		if t.Type != hclsyntax.TokenInvalid || n != len(t.Bytes) || !config.Unseen(r) {
			continue
		}
		from, to := t.Range.Start.Byte, t.Range.End.Byte
		within := !unicode.IsSpace(r) && from > 0 && to < len(s.Src) && WordByte(s.Src[from-1]) && WordByte(s.Src[to])
		if within || r == 0x85 || unicode.In(r, unicode.Zl, unicode.Zp) {
			s.Errorf(t.Range, "delete it, or write a space or a line end instead", "there is a %s here", unseenName(r))
			good = false
		}
		copy(clean[from:to], "    ")
		extra += n - 1
		blanks = append(blanks, blanked{t.Range.Start, extra})
	}
	if good {
		s.Src, s.blanks, s.hidden = clean, blanks, true
	}
	return good
}

func WordByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_' || c == '-' || c >= utf8.RuneSelf
}

// column is where a person finds what the parser sees at p.
func (s *Source) column(p hcl.Pos) int {
	before := func(line, byte int) int { // columns too many up to there
		i := sort.Search(len(s.blanks), func(i int) bool {
			b := s.blanks[i].at
			return b.Line > line || b.Line == line && b.Byte >= byte
		})
		if i == 0 {
			return 0
		}
		return s.blanks[i-1].extra
	}
	if len(s.blanks) == 0 {
		return p.Column
	}
	return p.Column - before(p.Line, p.Byte) + before(p.Line, 0)
}

// maxLook is how much of a wrong value is searched for what cannot be seen.
const maxLook = 256

// hiddenIn says what cannot be seen in the part of the source that a mistake is about, and where; "" when there is nothing.
func (s *Source) hiddenIn(rng hcl.Range) string {
	if !s.hidden || !rng.CanSliceBytes(s.Src) {
		return ""
	}
	said := rng.SliceBytes(s.Src)
	said = said[:min(len(said), maxLook)]
	i := bytes.IndexFunc(said, config.Unseen)
	if i < 0 || bytes.IndexByte(said[:i], '\n') >= 0 {
		return ""
	}
	r, _ := utf8.DecodeRune(said[i:])
	return fmt.Sprintf("there is a %s at column %d: delete it", unseenName(r), s.column(rng.Start)+utf8.RuneCount(said[:i]))
}

// Seen warns of a text that is compared with what clients and servers send, and has something in it that nobody sees.
func (s *Source) Seen(t Text) {
	if i := strings.IndexFunc(t.Value, config.Unseen); i >= 0 {
		r, _ := utf8.DecodeRuneInString(t.Value[i:])
		s.Warnf(t.Range, "delete it, unless it is intended", "there is a %s in %q", unseenName(r), t.Value)
	}
}
