package keepalived

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// node is a line of the file, with the block behind it where there is one.
type node struct {
	no    int
	file  string
	words []string
	above []string // comments before it and behind it
	inner []node
	end   []string // comments before the end of the block
}

func (n node) word(i int) string {
	if i < len(n.words) {
		return n.words[i]
	}
	return ""
}

// find returns the last line of that name, which is the one that counts.
func (n node) find(name string) (node, bool) {
	for i := len(n.inner) - 1; i >= 0; i-- {
		if strings.EqualFold(n.inner[i].words[0], name) {
			return n.inner[i], true
		}
	}
	return node{}, false
}

// same reports whether two blocks have the same lines, in any order.
func (n node) same(o node) bool {
	return slices.Equal(n.words, o.words) && len(n.inner) == len(o.inner) &&
		!slices.ContainsFunc(n.inner, func(line node) bool { return !slices.ContainsFunc(o.inner, line.same) })
}

// token is a word, a brace or the end of a line, or a comment.
type token struct {
	text    string
	no      int
	comment bool
	end     bool
}

// tokens parts a file. `!` and `#` begin a comment; quotes keep blanks; a brace may stand at a word without a blank between them.
func tokens(text string) (all []token) {
	for i, l := range strings.Split(text, "\n") {
		var w strings.Builder
		quote, begun := byte(0), false
		flush := func() {
			if begun {
				all = append(all, token{text: w.String(), no: i + 1})
			}
			w.Reset()
			begun = false
		}
		for j := 0; j < len(l); j++ {
			c := l[j]
			switch {
			case quote != 0 && c == '\\' && j+1 < len(l) && (l[j+1] == quote || l[j+1] == c):
				j++
				w.WriteByte(l[j])
			case quote != 0:
				if c == quote {
					quote = 0
				} else {
					w.WriteByte(c)
				}
			case c == '"' || c == '\'':
				quote, begun = c, true
			case (c == '#' || c == '!') && !begun:
				all = append(all, token{text: strings.TrimSpace(l[j+1:]), no: i + 1, comment: true})
				j = len(l)
			case c == ' ' || c == '\t' || c == '\r':
				flush()
			case strings.HasPrefix(l[j:], "${") && strings.Contains(l[j:], "}"): // a parameter
				end := j + strings.IndexByte(l[j:], '}')
				w.WriteString(l[j : end+1])
				j, begun = end, true
			case c == '{' || c == '}':
				flush()
				all = append(all, token{text: string(c), no: i + 1})
			default:
				begun = true
				w.WriteByte(c)
			}
		}
		flush()
		all = append(all, token{no: i + 1, end: true})
	}
	return all
}

// parser makes nodes of tokens.
type parser struct {
	budget *draft.Budget
	depth  int // So many blocks are open.

	file   string
	tokens []token
	above  []string
}

// nodes reads to the end of the block.
func (p *parser) nodes() (all []node) {
	var now *node
	flush := func() {
		if now != nil {
			all = append(all, *now)
		}
		now = nil
	}
	for len(p.tokens) > 0 {
		t := p.tokens[0]
		p.tokens = p.tokens[1:]
		switch {
		case t.comment:
			if t.text == "" {
			} else if now != nil {
				now.above = append(now.above, t.text)
			} else {
				p.above = append(p.above, t.text)
			}
		case t.end:
			if now != nil && p.opens() {
				continue // the brace stands on a line of its own
			}
			flush()
		case t.text == "{":
			if now != nil && !p.budget.Nest(now.place(), p.depth) {
				p.tokens = nil
			} else if now != nil {
				p.depth++
				now.inner = p.nodes()
				p.depth--
				now.end, p.above = p.above, nil
			}
			flush()
		case t.text == "}":
			flush()
			return all
		case now == nil:
			now = &node{no: t.no, file: p.file, words: []string{t.text}, above: p.above}
			p.above = nil
		default:
			now.words = append(now.words, t.text)
		}
	}
	flush()
	return all
}

// opens reports whether the next thing that is said is a brace.
func (p *parser) opens() bool {
	for _, t := range p.tokens {
		if !t.comment && !t.end {
			return t.text == "{"
		}
	}
	return false
}
