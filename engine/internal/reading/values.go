package reading

import (
	"bytes"

	"github.com/skeinlb/skein/internal/proto/h1"
)

// Source is the part of a request in which a name can occur several times.
type Source uint8

const (
	Header Source = iota + 1
	Cookie
	Query
)

// Name is a header (in lower case), a cookie or a query parameter.
type Name struct {
	Source Source
	Name   string
	Raw    bool // The name has any letter case, and nothing is decoded. nginx reads them so.
}

// Values reads the values of names. The zero value is ready. A result is valid until the next call.
type Values struct{ value, key []byte }

// Nth returns the value of n that one kind of server uses, and whether there is a further one.
// Number 0 is the first value, or nil if there is none. The other values follow. Those of a header
// include spellings that servers fold into its name, and last the list of all its lines.
func (v *Values) Nth(q *h1.Request, n Name, nth int) (value []byte, more bool) {
	if n.Source == Header {
		return v.header(q, n.Name, nth)
	}
	found := 0
	for raw := range pairs(q, n.Source, false) {
		key, text, ok := bytes.Cut(raw, []byte{'='})
		switch {
		case n.Raw && n.Source == Cookie:
			key, text = bytes.TrimRight(key, " "), bytes.TrimLeft(text, " ")
		case !n.Raw && n.Source == Query:
			key, ok = decoded(&v.key, key, true), true
		}
		if !ok || string(key) != n.Name && !(n.Raw && len(key) == len(n.Name) && bytes.EqualFold(key, []byte(n.Name))) {
			continue
		}
		if found++; found > nth+1 {
			return value, true
		}
		if found <= nth {
			continue
		}
		if value = raw[len(raw)-len(text):]; n.Source == Query && !n.Raw { // An empty value is not nil.
			value = decoded(&v.value, value, true)
		}
	}
	return value, false
}

func (v *Values) header(q *h1.Request, name string, nth int) (value []byte, more bool) {
	var first *h1.Field
	lines := 0
	for i := range q.Fields {
		if f := &q.Fields[i]; len(f.Name) == len(name) && f.LooksLike(name) {
			if lines++; lines == nth {
				value = f.Value
			}
			if first == nil && f.Is(name) {
				first = f
			}
		}
	}
	switch {
	case nth == 0 && first == nil:
		return nil, lines > 0
	case nth == 0:
		return first.Value, lines > 1
	case nth <= lines:
		return value, lines > 1
	}
	v.value = v.value[:0]
	for i := range q.Fields {
		if f := &q.Fields[i]; f.LooksLike(name) {
			v.value = append(append(v.value, f.Value...), ", "...)
		}
	}
	return bytes.TrimSuffix(v.value, []byte(", ")), false
}

// Lenient reports whether match accepts a value that only lenient parsers find under n: an element
// of a list in one or several lines, a value without its quotes or escapes, or the value of a name
// that they fold into n.
func (v *Values) Lenient(q *h1.Request, n Name, match func([]byte) bool) bool {
	if n.Source == Header {
		var first []byte
		for i := range q.Fields {
			f := &q.Fields[i]
			if len(f.Name) != len(n.Name) || !f.LooksLike(n.Name) {
				continue
			}
			if first == nil && bytes.IndexByte(f.Value, ',') < 0 { // Alone, it is no list.
				first = f.Value
				continue
			}
			if len(first) > 0 && match(first) {
				return true
			}
			first = f.Value[:0]
			for element := range bytes.SplitSeq(f.Value, []byte{','}) {
				if element = bytes.Trim(element, " \t"); len(element) > 0 && match(element) {
					return true
				}
			}
		}
		return false
	}
	for raw := range pairs(q, n.Source, true) {
		key, value, _ := bytes.Cut(raw, []byte{'='})
		if !foldsTo(decoded(&v.key, key, true), n.Name) {
			continue
		}
		if n.Source == Cookie {
			value = bytes.Trim(value, " \t\"")
		}
		if len(value) > 0 && match(decoded(&v.value, value, n.Source == Query)) {
			return true
		}
	}
	return false
}

// DecodedURI returns a path with the decoded query of q, or nil if the query has no escapes.
func (v *Values) DecodedURI(q *h1.Request, path []byte) []byte {
	if !HasEscapes(q.Query) {
		return nil
	}
	v.value = append(append(append(v.value[:0], path...), '?'), decoded(&v.key, q.Query, true)...)
	return v.value
}

// HasEscapes reports whether decoding may change a query.
func HasEscapes(query []byte) bool {
	return bytes.IndexByte(query, '%') >= 0 || bytes.IndexByte(query, '+') >= 0
}

// pairs yields the "name=value" parts of the query or of the cookies. With lenient, it also splits
// a query at ";" and cookies at ",".
func pairs(q *h1.Request, source Source, lenient bool) func(func([]byte) bool) {
	return func(yield func([]byte) bool) {
		if source == Query {
			split(q.Query, '&', ';', lenient, yield)
			return
		}
		for i := range q.Fields {
			if f := &q.Fields[i]; len(f.Name) == len("cookie") && f.Is("cookie") && !split(f.Value, ';', ',', lenient, yield) {
				return
			}
		}
	}
}

func split(list []byte, separator, other byte, lenient bool, yield func([]byte) bool) bool {
	for len(list) > 0 {
		var pair []byte
		pair, list, _ = bytes.Cut(list, []byte{separator})
		if pair = bytes.Trim(pair, " \t"); len(pair) > 0 && !yield(pair) {
			return false
		}
		if lenient && bytes.IndexByte(pair, other) >= 0 && !split(pair, other, 0, false, yield) {
			return false
		}
	}
	return true
}

// foldsTo reports whether a framework can take key for name. ASP.NET ignores case. PHP ignores
// leading blanks and writes "_" for blanks and dots. PHP and Rails read "a[]" as a list named "a".
func foldsTo(key []byte, name string) bool {
	key, _, _ = bytes.Cut(key, []byte{0}) // PHP ends a name there.
	key = bytes.Trim(key, " \t")
	if len(key) < len(name) || len(key) > len(name) && key[len(name)] != '[' {
		return false
	}
	for i := range len(name) {
		if fold(key[i]) != fold(name[i]) {
			return false
		}
	}
	return true
}

func fold(c byte) byte {
	switch {
	case c == ' ' || c == '.' || c == '[':
		return '_'
	case 'A' <= c && c <= 'Z':
		return c | 0x20
	}
	return c
}

// decoded returns b without escapes, and with blanks for "+" if plus is set. It writes to *room if
// that differs from b.
func decoded(room *[]byte, b []byte, plus bool) []byte {
	if !HasEscapes(b) {
		return b
	}
	out := (*room)[:0]
	for i := 0; i < len(b); i++ {
		c, escaped := byteAt(b, i)
		if escaped {
			i += 2
		} else if c == '+' && plus {
			c = ' '
		}
		out = append(out, c)
	}
	*room = out
	return out
}
