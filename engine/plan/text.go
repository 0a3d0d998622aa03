package plan

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"regexp"
	"slices"
	"strconv"

	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/escape"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// A request's head is gone when its answer is sent. So what the texts of an action want to know of it is noted when it has been routed, and every text
// is made from that note.

// Values are what the texts of one action want to know of a request. Immutable once compiled.
type Values struct {
	of   []config.Operand
	get  []value
	late []lateValue
}

// Asked is what texts know of a request beside its head. ID is made when the first text asks for it.
type Asked struct {
	Client netip.Addr
	Scheme string
	Port   uint16 // that the client connected to
	SNI    string
	ID     func(dst []byte) []byte

	path []byte // It is the value of fieldBackendPath.
}

// Note appends the values of a request to dst: where the first begins, where each ends, then one
// after the other. So a note also serves Values that have only the first of these. q may have no host.
func (v *Values) Note(dst []byte, q *h1.Request, a *Asked, s *Scratch) []byte {
	start := len(dst)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(4+4*len(v.of)))
	for range v.of {
		dst = append(dst, 0, 0, 0, 0)
	}
	for i, o := range v.of {
		from := len(dst)
		dst = appendValue(dst, o, v.get[i], q, a, s)
		if o.Lower {
			lowerInPlace(dst[from:])
		}
		binary.LittleEndian.PutUint32(dst[start+4+4*i:], uint32(len(dst)-start))
	}
	return dst
}

// valueAt is the value i of a note.
func (v *Values) valueAt(note []byte, i int) []byte {
	if len(note) == 0 { // there was no request, or none that could be read
		return nil
	}
	return note[binary.LittleEndian.Uint32(note[4*i:]):binary.LittleEndian.Uint32(note[4+4*i:])]
}

func appendValue(dst []byte, o config.Operand, get value, q *h1.Request, a *Asked, s *Scratch) []byte {
	star := len(q.Path) == 1 && q.Path[0] == '*' // the server as a whole, which has no place
	switch o.Field {
	case config.FieldClient:
		return a.Client.Unmap().AppendTo(dst)
	case config.FieldRawPath:
		return append(dst, sentPath(q)...)
	case config.FieldScheme:
		return append(dst, a.Scheme...)
	case config.FieldPort:
		return strconv.AppendUint(dst, uint64(a.Port), 10)
	case config.FieldSNI:
		return append(dst, a.SNI...)
	case config.FieldUser:
		return s.Guards.AppendClaim(dst, s.Loop, q, o.Name)
	case config.FieldRequestID:
		return a.ID(dst)
	case fieldBackendPath:
		return append(dst, a.path...)
	case fieldAuthority:
		return append(dst, q.Authority...)
	case config.FieldHost:
		return appendHost(dst, q)
	case config.FieldPath, config.FieldURI:
		if star {
			return dst
		}
		dst = append(dst, q.Path...)
		if o.Field == config.FieldURI && q.Query != nil {
			dst = append(append(dst, '?'), q.Query...)
		}
		return dst
	case fieldResolvedPath, fieldResolvedURI:
		dst = slices.Grow(dst, len(q.Path))
		dst = append(dst, h1.PlainPath(q.Path, dst[len(dst):])...)
		if o.Field == fieldResolvedURI && q.Query != nil {
			dst = append(append(dst, '?'), q.Query...)
		}
		return dst
	case config.FieldQuery:
		if o.Name == "" {
			return append(dst, q.Query...)
		}
	}
	s.q, s.client, s.requestID = q, a.Client.Unmap(), a.ID
	return append(dst, get(s)...)
}

// sentPath returns the path in the target of q. An access rule may have normalized q.Path.
func sentPath(q *h1.Request) []byte {
	path, _, _ := bytes.Cut(q.Target, []byte{'?'})
	if _, rest, found := bytes.Cut(path, []byte("://")); found && path[0] != '/' {
		if i := bytes.IndexByte(rest, '/'); i >= 0 {
			return rest[i:]
		}
		return q.Path
	}
	return path
}

// appendHost appends the host that a request is for, in lower case and without its port. One of HTTP/1.0 may name none: then it is the address that
// it came to.
func appendHost(dst []byte, q *h1.Request) []byte {
	if q.Host == nil {
		at, _ := netip.ParseAddrPort(string(q.Authority))
		if at.Addr().Is6() {
			return append(at.Addr().AppendTo(append(dst, '[')), ']')
		}
		return at.Addr().AppendTo(dst)
	}
	from := len(dst)
	dst = append(dst, q.Host...)
	for i, c := range dst[from:] {
		if 'A' <= c && c <= 'Z' {
			dst[from+i] = c | 0x20
		}
	}
	for len(dst) > from && dst[len(dst)-1] == '.' { // Routes ignore all of them too.
		dst = dst[:len(dst)-1]
	}
	return dst
}

// add returns the number of a value, which is noted once for all texts.
func (v *Values) add(o config.Operand) (int, error) {
	if i := slices.Index(v.of, o); i >= 0 {
		return i, nil
	}
	var get value
	switch o.Field {
	case config.FieldClient, config.FieldHost, config.FieldPath, config.FieldURI, config.FieldScheme, config.FieldPort, config.FieldSNI, config.FieldRequestID, config.FieldUser, fieldAuthority, fieldBackendPath, fieldResolvedPath, fieldResolvedURI:
	default: // It is the same as in a condition.
		if o.Phase() > variable.Request {
			v.late = append(v.late, lateValue{len(v.of), compileVariable(o)})
			get = func(*Scratch) []byte { return nil }
			break
		}
		plain := o
		plain.Lower = false
		var err error
		if get, err = compileOperand(plain); err != nil {
			return 0, err
		}
	}
	v.of, v.get = append(v.of, o), append(v.get, get)
	return len(v.of) - 1, nil
}

// Text is a text of an action, compiled. Immutable.
type Text struct {
	of    *Values
	parts []textPart

	choice *textChoice // A text with a map has this in the place of parts.
}

// textPart is a literal, or else a value or what a group of an expression has matched.
type textPart struct {
	*escape.Part
	value int // of Values
	group int // its number and 1; 0: none

	regex *regexp.Regexp // what it matches of the value gives way to with; nil: the value stays
	with  *Text
}

// compileText compiles t, which has the syntax s. What it wants to know is added to v.
func compileText(t *config.Text, v *Values, s escape.Syntax) (*Text, error) {
	if t.Map != nil {
		return compileChoice(t, v, s)
	}
	return compileLocated(t, v, locate(t, s))
}

func locate(t *config.Text, s escape.Syntax) []escape.Part {
	parts := t.Template()
	escape.Locate(s, parts)
	return parts
}

// compileLocated compiles t, whose parts have the given places.
func compileLocated(t *config.Text, v *Values, located []escape.Part) (*Text, error) {
	c := &Text{of: v}
	for i, p := range t.Parts {
		part := textPart{Part: &located[i]}
		var err error
		switch p.Value.Field {
		case 0:
			if p.Literal == "" {
				continue
			}
			if part.Place != (escape.Place{}) { // It is in a replacement.
				part.Literal = string(part.Place.Append(nil, []byte(p.Literal)))
			}
		case config.FieldGroup:
			part.group = int(p.Value.Name[0]-'0') + 1
		case config.FieldStatus: // see Page
			part.group = 1
		default:
			part.value, err = v.add(p.Value)
		}
		if p.Replace != nil && err == nil {
			part.regex = p.Replace.Regex
			part.with, err = compileLocated(p.Replace.With, v, part.With)
		}
		if err != nil {
			return nil, err
		}
		c.parts = append(c.parts, part)
	}
	return c, nil
}

// Append appends t, made from the note of a request.
func (t *Text) Append(dst, note []byte) []byte { return t.appendMatch(dst, note, nil, nil) }

// appendMatch appends t with what groups have matched in src.
func (t *Text) appendMatch(dst, note, src []byte, match []int) []byte {
	for t.choice != nil {
		var i int
		i, dst = t.choice.find(dst, note)
		t = t.choice.cases[i]
	}
	for i := range t.parts {
		p := &t.parts[i]
		if p.Kind == escape.Literal {
			dst = append(dst, p.Literal...)
			continue
		}
		var v []byte
		if p.group == 0 {
			v = t.of.valueAt(note, p.value)
		} else if at := match[2*(p.group-1)]; at >= 0 {
			v = src[at:match[2*p.group-1]]
		}
		var at []int
		if p.regex != nil {
			at = p.regex.FindSubmatchIndex(v)
		}
		switch {
		case at == nil:
			dst = p.Place.Append(dst, v)
		case p.Piecewise:
			if at[0] > 0 {
				dst = p.Place.Append(dst, v[:at[0]])
			}
			if dst = p.with.appendMatch(dst, note, v, at); at[1] < len(v) {
				dst = p.Rest.Append(dst, v[at[1]:])
			}
		default:
			dst = p.Place.Append(dst, append(p.with.appendMatch(slices.Clone(v[:at[0]]), note, v, at), v[at[1]:]...))
		}
	}
	return dst
}

// operands yields the number in Values of each value in t, which may be nil.
func (t *Text) operands(yield func(int)) {
	if t == nil {
		return
	}
	if t.choice != nil {
		for _, c := range t.choice.cases {
			c.operands(yield)
		}
	}
	for _, p := range t.parts {
		if p.with.operands(yield); p.Kind != escape.Literal && p.group == 0 {
			yield(p.value)
		}
	}
}
