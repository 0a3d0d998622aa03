package haproxy

import (
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// line is a line of the file that says something.
type line struct {
	no     int
	file   string
	words  []string
	raw    string   // as it stands there, for notes
	above  []string // comments before it and behind it
	remark string   // the one behind it
	unset  []string // variables of the environment that are not set here
}

func (l line) word(i int) string {
	if i < len(l.words) {
		return l.words[i]
	}
	return ""
}

// comments returns those before the line, and the one at its end.
func (l line) comments() (above []string, remark string) {
	if n := len(l.above) - 1; n >= 0 && l.above[n] == l.remark {
		return l.above[:n:n], l.remark
	}
	return l.above, ""
}

// from are the words from the i-th on.
func (l line) from(i int) []string { return l.words[min(i, len(l.words)):] }

// lexer splits lines into words as haproxy does: blanks part them, a backslash takes the next character as it is, double quotes too and have
// variables of the environment in them, and single quotes keep everything.
type lexer struct {
	env   environment
	unset []string

	budget *draft.Budget
	at     draft.Place // It is that of the line that is being split.
}

// lines returns what a file says, with the comments around it, and those that stand behind the last line.
func (x *lexer) lines(file, text string) (all []line, rest []string) {
	var above []string
	for i, raw := range strings.Split(text, "\n") {
		x.unset, x.at = nil, draft.Place{File: file, Line: i + 1}
		words, comment, commented := x.split(raw)
		if commented && comment != "" {
			above = append(above, comment)
		}
		if len(words) == 0 {
			continue
		}
		said := strings.TrimSpace(raw)
		if commented {
			said = strings.TrimSpace(strings.TrimSuffix(said, "#"+rawComment(raw)))
		}
		all = append(all, line{no: i + 1, file: file, words: words, raw: said, above: above, remark: comment, unset: x.unset})
		x.env.follow(all[len(all)-1])
		above = nil
	}
	return all, above
}

// rawComment is what stands behind the sign of a comment, as it is there.
func rawComment(raw string) string {
	quote := byte(0)
	for i := 0; i < len(raw); i++ {
		switch c := raw[i]; {
		case c == '\\' && quote != '\'':
			i++
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote == 0 && c == '#':
			return raw[i+1:]
		}
	}
	return ""
}

func (x *lexer) split(raw string) (words []string, comment string, commented bool) {
	var w strings.Builder
	begun := false
	end := func() {
		if begun {
			words = append(words, w.String())
		}
		w.Reset()
		begun = false
	}
	for i := 0; i < len(raw); i++ {
		switch c := raw[i]; c {
		case ' ', '\t', '\r', '\v', '\f':
			end()
		case '#':
			end()
			return words, strings.TrimSpace(raw[i+1:]), true
		case '\\':
			begun = true
			s, n := escaped(raw[i+1:])
			w.WriteString(s)
			i += n
		case '\'':
			begun = true
			n := strings.IndexByte(raw[i+1:], '\'')
			if n < 0 {
				n = len(raw) - i - 1
			}
			w.WriteString(raw[i+1 : i+1+n])
			i += n + 1
		case '"':
			begun = true
			i += x.quoted(&w, raw[i+1:], func() { end(); begun = true })
		default:
			begun = true
			w.WriteByte(c)
		}
	}
	end()
	return words, "", false
}

// escaped is what a backslash before s stands for, and how many bytes of s belong to it.
func escaped(s string) (string, int) {
	if s == "" {
		return "", 0
	}
	switch s[0] {
	case 'n':
		return "\n", 1
	case 'r':
		return "\r", 1
	case 't':
		return "\t", 1
	case 'x':
		if len(s) >= 3 {
			if v, err := strconv.ParseUint(s[1:3], 16, 8); err == nil {
				return string([]byte{byte(v)}), 3
			}
		}
	case ' ', '#', '\\', '"', '\'':
		return s[:1], 1
	}
	return `\`, 0 // before another character it is itself: regular expressions have many
}

// quoted reads what stands between double quotes, and returns how many bytes that are with the second quote.
func (x *lexer) quoted(w *strings.Builder, s string, nextWord func()) int {
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '"':
			return i + 1
		case '\\':
			if i+1 < len(s) && s[i+1] == '$' { // a variable's only here
				w.WriteByte('$')
				i++
				continue
			}
			text, n := escaped(s[i+1:])
			w.WriteString(text)
			i += n
		case '$':
			value, n := x.variable(s[i:])
			if words := strings.Fields(value); len(words) > 0 && strings.Contains(s[i:i+n], "[*]") {
				for _, word := range words[:len(words)-1] {
					w.WriteString(word)
					nextWord()
				}
				value = words[len(words)-1]
			}
			w.WriteString(value)
			i += n - 1
		default:
			w.WriteByte(s[i])
		}
	}
	return len(s)
}

// variable reads $NAME, ${NAME} or ${NAME-default} at the beginning of s, and returns its value and its length. One that is not set here is left as
// it stands, and noted.
func (x *lexer) variable(s string) (string, int) {
	name, rest, braced := "", s[1:], strings.HasPrefix(s, "${")
	if braced {
		inner, _, ok := strings.Cut(s[2:], "}")
		if !ok {
			return "$", 1
		}
		name, rest = inner, s[2+len(inner)+1:]
	} else {
		n := 0
		for n < len(rest) && (rest[n] == '_' || rest[n] >= 'A' && rest[n] <= 'Z' || rest[n] >= 'a' && rest[n] <= 'z' || n > 0 && rest[n] >= '0' && rest[n] <= '9') {
			n++
		}
		name, rest = rest[:n], rest[n:]
	}
	size := len(s) - len(rest)
	name, other, has := strings.Cut(name, "-")
	name = strings.TrimSuffix(name, "[*]")
	if name == "" {
		return "$", 1
	}
	if v, ok := x.env.lookup(name); ok {
		if !x.budget.Expand(x.at, len(v)) {
			return "", size
		}
		return v, size
	}
	if has {
		return other, size
	}
	if name == "HAPROXY_HTTP_LOG_FMT" || name == "HAPROXY_TCP_LOG_FMT" {
		return "", size // HAProxy sets them itself, and every line of skein's log has their values.
	}
	x.unset = append(x.unset, name)
	return s[:size], size
}

// expand puts variables into an address, where they count without quotes too.
func (x *lexer) expand(s string) (string, []string) {
	var w strings.Builder
	x.unset = nil
	for i := 0; i < len(s); i++ {
		if s[i] != '$' {
			w.WriteByte(s[i])
			continue
		}
		value, n := x.variable(s[i:])
		w.WriteString(value)
		i += n - 1
	}
	return w.String(), x.unset
}
