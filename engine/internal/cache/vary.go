package cache

import (
	"bytes"
	"slices"
	"strings"

	"github.com/skeinlb/skein/engine/internal/coding"
	"github.com/skeinlb/skein/engine/internal/message"
)

// Asked is a request as its server sees it. Only its method and its fields are set.
type Asked struct{ *message.Request }

func (q Asked) hasBody() bool {
	return q.Header("content-length") != nil || q.Header("transfer-encoding") != nil
}

// fields returns the value of all fields of a name as one list (RFC 9110 5.3); nil: there is none.
// A field that only some servers fold into the name, as X_Role into X-Role, is listed with its name.
func (q Asked) fields(name string) (all []byte) {
	n := 0
	for i := range q.Fields {
		f := &q.Fields[i]
		if len(f.Name) != len(name) || !f.LooksLike(name) {
			continue
		}
		value := f.Value
		if !is(f.Name, name) {
			value = slices.Concat(f.Name, []byte{'\n'}, value)
		}
		if n++; n == 1 {
			all = value
		} else {
			all = append(append(all[:len(all):len(all)], ", "...), value...)
		}
	}
	return all
}

// mark stands between what varies has. No field has it.
const mark = "\x00"

// variesOf notes the fields that p depends on by its Vary, with what the request says there: name, value, name, value.
func variesOf(p *message.Response, asked Asked) string {
	var s strings.Builder
	for i := range p.Fields {
		f := &p.Fields[i]
		if !is(f.Name, "vary") {
			continue
		}
		for name := range bytes.SplitSeq(f.Value, []byte{','}) {
			if name = trim(name); len(name) == 0 {
				continue
			}
			lower := strings.ToLower(string(name))
			value := asked.fields(lower)
			s.WriteString(lower + mark)
			if lower == acceptEncoding {
				s.Write([]byte{'=', taken(coding.ParseAccept(value))})
				s.Write(value)
			} else if value != nil {
				s.WriteByte('=')
				s.Write(value)
			}
			s.WriteString(mark)
		}
	}
	if s.Len() == 0 {
		return ""
	}
	return string(codingOf(p)) + mark + s.String()
}

// codingOf is the body's content coding.
func codingOf(p *message.Response) []byte { return bytes.ToLower(trim(p.Header("content-encoding"))) }

// suits says that o answers the request: it says the same in all fields that matter (RFC 9111 4.1). What was stored though its server said nothing of that is
// for those without cookies.
func (o *Object) suits(q Asked) bool {
	if o.Life.assumed && q.Header("cookie") != nil {
		return false
	}
	if o.varies == "" {
		return true
	}
	encoding, rest, _ := strings.Cut(o.varies, mark)
	for rest != "" {
		var name, said string
		name, rest, _ = strings.Cut(rest, mark)
		said, rest, _ = strings.Cut(rest, mark)
		value := q.fields(name)
		switch {
		case name == acceptEncoding:
			if said[2:] == string(value) {
				continue
			}
			if accept := coding.ParseAccept(value); said[1] != taken(accept) || !decodes(accept, encoding) {
				return false
			}
		case (said == "") != (value == nil) || value != nil && said[1:] != string(value) && !sameList(said[1:], value):
			return false
		}
	}
	return true
}

// sameList says that two lists differ in nothing but the space between their elements.
func sameList(a string, b []byte) bool {
	if !strings.Contains(a, ",") {
		return false
	}
	for {
		first, rest, more := strings.Cut(a, ",")
		one, others, also := bytes.Cut(b, []byte{','})
		if strings.Trim(first, " \t") != string(trim(one)) || more != also {
			return false
		}
		if a, b = rest, others; !more {
			return true
		}
	}
}

const acceptEncoding = "accept-encoding"

// taken are the codings in use that a client takes by its Accept-Encoding, as a letter: who takes the same gets the same.
func taken(accept coding.Accept) byte {
	letter := byte('a')
	for i, c := range [...]coding.Coding{coding.Brotli, coding.Zstd, coding.Gzip} {
		if accept.Takes(c) {
			letter += 1 << i
		}
	}
	return letter
}

// decodes says that a client takes a body in that coding.
func decodes(accept coding.Accept, encoding string) bool {
	c := coding.Named(encoding)
	return (c != coding.Identity || encoding == "" || encoding == "identity") && accept.Takes(c)
}
