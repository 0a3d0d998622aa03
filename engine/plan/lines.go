package plan

import (
	"bytes"

	"github.com/skeinlb/skein/internal/escape"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Lines are the fields that an action adds to a head, where values of the request stand in one at least. Immutable.
type Lines struct{ all []line }

type line struct {
	text string // of a line that is the same for all requests, whole
	name string // of any other
	of   *Text
}

// compileLines compiles what e adds; nil: it is the same for all requests.
func compileLines(e *h1.Edits, v *Values) (*Lines, error) {
	if e.Lines() == nil {
		return nil, nil
	}
	ls := &Lines{}
	for _, l := range e.Lines() {
		if l.Text == nil {
			ls.all = append(ls.all, line{text: l.Name + ": " + l.Value + "\r\n"})
			continue
		}
		t, err := compileText(l.Text, v, escape.OfHeader(l.Name))
		if err != nil {
			return nil, err
		}
		ls.all = append(ls.all, line{name: l.Name + ": ", of: t})
	}
	return ls, nil
}

// Append appends whole lines, made from the note of a request. A field of which nothing comes is left out.
func (ls *Lines) Append(dst, note []byte) []byte {
	for i := range ls.all {
		l := &ls.all[i]
		if l.of == nil {
			dst = append(dst, l.text...)
			continue
		}
		from := len(dst)
		dst = append(dst, l.name...)
		at := len(dst)
		dst = l.of.Append(dst, note)
		value := bytes.Trim(dst[at:], " \t") // which belong to no value (RFC 9110 5.5)
		if len(value) == 0 {
			dst = dst[:from]
			continue
		}
		dst = append(append(dst[:at], value...), "\r\n"...)
	}
	return dst
}
