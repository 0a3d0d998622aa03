package h1

import "bytes"

// Mend reads a response head that Parse has refused, if it is merely ugly: lines that end with LF alone, folded fields, control characters in values,
// one Content-Length or Transfer-Encoding said twice, lines that are no fields, empty lines before all. Old and home-made servers send such heads, and
// they have one meaning all the same. It writes them anew in canonical form, and parses that. n is how much of b the head takes, 0: there is not enough
// of it yet. A head that could be read in two ways stays refused, with why as the reason.
func (r *Response) Mend(b []byte, head bool, lim Limits, why Error) (n int, e Error) {
	switch why {
	case BareLF, FoldedField, BadContentLength, DuplicateContentLength, BadFieldName, BadFieldValue, BadTransferEncoding, UnknownTransferCoding:
	case BadStatusLine:
		if begun := b[EmptyLines(b):]; !bytes.HasPrefix(begun, []byte("HTTP/")) && !bytes.HasPrefix([]byte("HTTP/"), begun) && string(begun) != "\r" {
			return 0, why
		}
	default:
		return 0, why
	}
	m := mending{out: r.mended[:0]}
	n, ok := m.head(b)
	r.mended = m.out
	if !ok {
		return 0, why
	}
	if line := m.first(); line != nil {
		if e := r.line(line); e != OK { // the rest of it need not be waited for
			return 0, e
		}
	}
	if n == 0 {
		return 0, tooLarge(b, lim)
	}
	if e := r.Parse(m.out, head, lim); e != OK {
		return 0, e
	}
	r.Blanked = m.blanked
	return n, OK
}

// Mend does the same for a request, of which less is forgiven: a proxy before this one may have read it, too. So lines may end with LF alone only if all
// of them do, which is no head to who wants CR LF; a field may be folded only if what follows is no field to who does not know that; control characters
// are escaped, but not NUL. Octets above ASCII in the target are written as RFC 3986 has them.
func (r *Request) Mend(b []byte, lim Limits, why Error) (n int, e Error) {
	switch why {
	case BareLF, FoldedField, BadContentLength, DuplicateContentLength, BadFieldValue, BadTarget:
	default:
		return 0, why
	}
	m := mending{out: r.mended[:0], request: true}
	n, ok := m.head(b)
	r.mended = m.out
	if !ok {
		return 0, why
	}
	if line := m.first(); line != nil {
		if e := r.line(line); e != OK {
			return 0, e
		}
	}
	if n == 0 {
		return 0, tooLarge(b, lim)
	}
	if e := r.Parse(m.out, lim); e != OK {
		return 0, e
	}
	return n, OK
}

func tooLarge(b []byte, lim Limits) Error {
	if len(b) >= lim.withDefaults().Head {
		return HeadTooLarge
	}
	return OK
}

// EmptyLines is the length of the empty lines at the start of b. Some clients send one behind a body; before a message they mean nothing.
func EmptyLines(b []byte) int {
	n := 0
	for {
		switch rest := b[n:]; {
		case len(rest) > 0 && rest[0] == '\n':
			n++
		case len(rest) > 1 && rest[0] == '\r' && rest[1] == '\n':
			n += 2
		default:
			return n
		}
	}
}

// mending is a head that is written anew.
type mending struct {
	out     []byte
	request bool
	bare    bool   // the first line ends with LF alone
	field   int    // where the last field begins in out; 0: there is none yet
	framing bool   // the last field says where the message ends, or for whom it is
	dropped bool   // the last line was no field
	length  []byte // of the body, as it was said first
	chunked bool   // was said
	blanked bool   // A control character in a value has become a blank.
}

// first is the first line in out without its LF, or nil.
func (m *mending) first() []byte {
	if i := bytes.IndexByte(m.out, '\n'); i >= 0 {
		return m.out[:i]
	}
	return nil
}

// head writes the head at the start of b, and returns how long it was; 0: it has not ended yet. It returns false when the head can not be mended.
func (m *mending) head(b []byte) (n int, ok bool) {
	n = EmptyLines(b)
	for ok = true; ok; {
		i := bytes.IndexByte(b[n:], '\n')
		if i < 0 {
			return 0, true
		}
		line, cr := bytes.CutSuffix(b[n:n+i], []byte{'\r'})
		n += i + 1
		switch {
		case bytes.IndexByte(line, '\r') >= 0, m.request && len(m.out) > 0 && cr == m.bare:
			ok = false
		case len(m.out) == 0:
			m.bare = !cr
			m.start(line)
		case len(line) == 0:
			m.out = append(m.out, "\r\n"...)
			return n, true
		case line[0] == ' ' || line[0] == '\t':
			ok = m.fold(trim(line))
		default:
			ok = m.add(line)
		}
	}
	return 0, false
}

// start writes the first line.
func (m *mending) start(line []byte) {
	if !m.request {
		if rest, ok := bytes.CutPrefix(line, []byte("HTTP/2.0 ")); ok { // said by programs that heard it from the client
			m.out = append(m.out, "HTTP/1.1 "...)
			line = rest
		}
		from := len(m.out)
		m.out = append(m.out, line...)
		if version := len("HTTP/1.1 "); len(m.out) > version && m.out[version-1] == ' ' { // Some pad the status.
			m.out = append(m.out[:version], bytes.TrimLeft(line[version-from:], " ")...)
		}
		m.out = append(blank(m.out, len("HTTP/1.1 200")), "\r\n"...)
		return
	}
	method, target, _ := bytes.Cut(line, []byte{' '})
	m.out = append(append(m.out, method...), ' ')
	for _, c := range target {
		if c < 0x80 || target[0] != '/' {
			m.out = append(m.out, c)
		} else {
			m.out = append(m.out, '%', hex[c>>4], hex[c&15])
		}
	}
	m.out = append(m.out, "\r\n"...)
}

const hex = "0123456789ABCDEF"

// blank puts blanks in the place of control characters in b[from:].
func blank(b []byte, from int) []byte {
	for i := from; i < len(b); i++ {
		if c := b[i]; c < ' ' && c != '\t' || c == 0x7f {
			b[i] = ' '
		}
	}
	return b
}

// text writes a part of a value. In a request, a control character is escaped: a blank would be
// trimmed, and could turn one user's name into another's.
func (m *mending) text(value []byte) {
	for _, c := range value {
		switch {
		case c >= ' ' && c != 0x7f || c == '\t':
			m.out = append(m.out, c)
		case m.request:
			m.out = append(m.out, '%', hex[c>>4], hex[c&15])
		default:
			m.out, m.blanked = append(m.out, ' '), true
		}
	}
}

// fold continues the last field.
func (m *mending) fold(more []byte) bool {
	switch {
	case m.field == 0 || m.framing:
		return false
	case m.request:
		name, _, field := bytes.Cut(more, []byte{':'})
		if len(more) == 0 || field && all(trim(name), isToken) || bytes.IndexByte(more, 0) >= 0 { // an empty line to some
			return false
		}
	}
	if !m.dropped && len(more) > 0 {
		end := len(m.out) - len("\r\n")
		m.out = append(m.out[:end], ' ')
		m.text(more)
		m.out = append(m.out, "\r\n"...)
	}
	return true
}

// add writes a field.
func (m *mending) add(line []byte) bool {
	name, value, field := bytes.Cut(line, []byte{':'})
	m.dropped, m.framing = false, false
	if m.request {
		if !field || !all(name, isToken) || bytes.IndexByte(value, 0) >= 0 {
			return false
		}
	} else if name = trim(name); !field || len(name) == 0 || !all(name, isToken) {
		m.dropped = true
		return !bytes.HasPrefix(line, []byte("HTTP/")) // another head
	}
	value = trim(value)
	switch {
	case len(name) == 14 && equalFold(name, "content-length"):
		m.framing = true
		one, same := once(value)
		if !same || m.length != nil && !bytes.Equal(one, m.length) {
			return false
		}
		if m.length != nil {
			return true
		}
		m.length, value = one, one
	case len(name) == 17 && equalFold(name, "transfer-encoding"):
		m.framing = true
		if !m.request && equalFold(value, "identity") { // which is to say: none (RFC 2616 3.6)
			return true
		}
		if !m.request && equalFold(value, "chunked") {
			if m.chunked { // frameworks copy it from a server of their own
				return true
			}
			m.chunked = true
		}
	case len(name) == 4 && equalFold(name, "host"):
		m.framing = true
	}
	m.field = len(m.out)
	m.out = append(append(m.out, name...), ": "...)
	if m.framing {
		m.out = append(m.out, value...)
	} else {
		m.text(value)
	}
	m.out = append(m.out, "\r\n"...)
	return true
}

// once returns the value that a list repeats, and whether it repeats one only.
func once(list []byte) (one []byte, same bool) {
	one, rest := next(list)
	for rest != nil {
		var t []byte
		if t, rest = next(rest); !bytes.Equal(t, one) {
			return nil, false
		}
	}
	return one, len(one) > 0
}
