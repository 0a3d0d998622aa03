package nginx

import (
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// directive is a statement of the file, with the block behind it where there is one.
type directive struct {
	no    int
	rest  int // See directiveID.
	file  string
	words []string
	above []string // comments before it and behind it
	inner []directive
	index *index // nil: it has none

	addsTypes bool // It is a `types` beside an include of mime.types.

	written string // The report shows it if words have values in the place of their variables.
}

// directiveID tells apart the directives of a file, also within one line.
type directiveID struct {
	file string
	rest int // So many bytes of the file follow its name.
}

func (d directive) id() directiveID { return directiveID{d.file, d.rest} }

func (d directive) name() string { return d.arg(0) }

func (d directive) arg(i int) string {
	if i < len(d.words) {
		return d.words[i]
	}
	return ""
}

func (d directive) args() string { return strings.Join(d.words[1:], " ") }

// last returns the one that counts of several, the zero one when there is none.
func (d directive) last(name string) directive {
	if all := d.all(name); len(all) > 0 {
		return all[len(all)-1]
	}
	return directive{words: []string{""}}
}

// parser makes directives of a text.
type parser struct {
	file  string
	text  string
	line  int
	above []string

	budget *draft.Budget
	depth  int // So many blocks are open.
}

func (r *reader) parse(file, text, within string) []directive {
	p := &parser{file: file, text: text, line: 1, budget: &r.draft.Budget}
	all := p.block()
	return r.included(all, within)
}

// block reads to its end, or to that of the text.
func (p *parser) block() (all []directive) {
	var now *directive
	for {
		word, kind := p.next()
		switch {
		case kind == comment:
			if word != "" && now == nil && len(all) > 0 && all[len(all)-1].no == p.line {
				all[len(all)-1].above = append(all[len(all)-1].above, word) // behind a statement
			} else if word != "" {
				p.above = append(p.above, word)
			}
		case kind == end || word == "}" && kind == sign:
			if now != nil {
				all = append(all, *now)
			}
			return all
		case word == ";" && kind == sign:
			if now != nil {
				all = append(all, *now)
			}
			now = nil
		case word == "{" && kind == sign:
			if now == nil {
				now = &directive{no: p.line, file: p.file, words: []string{"{"}}
			}
			now.inner = []directive{}
			switch {
			case strings.HasSuffix(now.name(), "_by_lua_block"):
				p.skipLua()
			case p.budget.Nest(place(*now), p.depth):
				p.depth++
				now.inner = append(now.inner, p.block()...)
				p.depth--
			default:
				p.text = ""
			}
			all = append(all, *now)
			now = nil
		case now == nil:
			now = &directive{no: p.line, file: p.file, rest: len(p.text), words: []string{word}, above: p.above}
			p.above = nil
		default:
			now.words = append(now.words, word)
		}
	}
}

// luaToken matches a brace, or what hides braces: a string, a comment, or a long bracket's start.
var luaToken = draft.Pattern(`(?:--)?\[(=*)\[|--.*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|[{}]`)

// skipLua reads to the end of a block of Lua.
func (p *parser) skipLua() {
	rest := p.text
	for depth := 1; depth > 0 && rest != ""; {
		switch at := luaToken().FindStringSubmatchIndex(rest); {
		case at == nil:
			rest = ""
		case at[2] >= 0:
			_, rest, _ = strings.Cut(rest[at[1]:], "]"+rest[at[2]:at[3]]+"]")
		default:
			depth += map[byte]int{'{': 1, '}': -1}[rest[at[0]]]
			rest = rest[at[1]:]
		}
	}
	p.line += strings.Count(p.text[:len(p.text)-len(rest)], "\n")
	p.text = rest
}

type kind uint8

const (
	plain kind = iota
	sign
	comment
	end
)

// next is the next word, sign or comment. A brace within a word belongs to it: ${name}, and a{2} in expressions.
func (p *parser) next() (string, kind) {
	for p.text != "" && strings.IndexByte(" \t\r\n", p.text[0]) >= 0 {
		if p.text[0] == '\n' {
			p.line++
		}
		p.text = p.text[1:]
	}
	if p.text == "" {
		return "", end
	}
	switch c := p.text[0]; c {
	case '#':
		l, _, _ := strings.Cut(p.text[1:], "\n")
		p.text = p.text[1+len(l):]
		return strings.TrimSpace(l), comment
	case ';', '{', '}':
		p.text = p.text[1:]
		return string(c), sign
	case '"', '\'':
		return p.quoted(c), plain
	}
	n := 0
	for n < len(p.text) && strings.IndexByte(" \t\r\n;", p.text[n]) < 0 {
		switch {
		case p.text[n] == '\\' && n+1 < len(p.text):
			n++
		case p.text[n] == '{' && n > 0 && p.text[n-1] == '$':
			if i := strings.IndexByte(p.text[n:], '}'); i > 0 {
				n += i
			}
		case p.text[n] == '{':
			w := p.text[:n]
			p.text = p.text[n:]
			return escapes.Replace(w), plain
		}
		n++
	}
	w := p.text[:n]
	p.text = p.text[n:]
	return escapes.Replace(w), plain
}

// escapes are those that nginx reads in every word, with or without quotes.
var escapes = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`, `\n`, "\n", `\t`, "\t", `\r`, "\r")

func (p *parser) quoted(quote byte) string {
	i := 1
	for ; i < len(p.text) && p.text[i] != quote; i++ {
		if p.text[i] == '\\' && i+1 < len(p.text) {
			i++
		}
	}
	w := p.text[1:i]
	p.line += strings.Count(w, "\n")
	p.text = p.text[min(i+1, len(p.text)):]
	return escapes.Replace(w)
}
