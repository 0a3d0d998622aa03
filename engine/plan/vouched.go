package plan

import (
	"bytes"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/h1"
)

// Vouched are the names, in lower case, of the headers in which skein tells servers who a client
// is. A server trusts them on every path, so they never come from a client on any route of the
// frontend.
type Vouched []string

func (p *Plan) compileVouched(c *config.Frontend) (v Vouched) {
	add := func(auth string, e *config.HeaderEdits) {
		if f := p.asks[auth]; f != nil {
			v = append(v, f.CopyHeaders...)
		}
		for _, h := range slices.Concat(e.SetText, e.AddText) {
			if h.Text.Tells(config.FieldCertificate) || h.Text.Tells(config.FieldUser) {
				v = append(v, h.Name)
			}
		}
	}
	add(c.Auth, &c.RequestHeaders)
	for _, r := range c.Routes {
		add(r.Auth, &r.RequestHeaders)
	}
	for i := range v {
		v[i] = strings.ToLower(v[i])
	}
	slices.Sort(v)
	return slices.DeleteFunc(slices.Compact(v), func(name string) bool { return h1.Owned(name) || isCredential(name) })
}

// isCredential reports whether servers verify a header themselves. Such a header is replaced only
// on the routes that set it.
func isCredential(name string) bool { return name == "authorization" || name == "cookie" }

// Withhold removes the headers from q, in every spelling, and appends them to dst.
func (v Vouched) Withhold(dst []h1.Field, q *h1.Request) []h1.Field {
	kept := q.Fields[:0]
	for i := range q.Fields {
		if f := &q.Fields[i]; v.has(f) {
			dst = append(dst, *f)
		} else {
			kept = append(kept, *f)
		}
	}
	q.Fields = kept
	return dst
}

// StripTrailers appends the whole lines in trailers to dst, without the headers.
func (v Vouched) StripTrailers(dst, trailers []byte) []byte {
	for line := range bytes.Lines(trailers) {
		if name, _, _ := bytes.Cut(line, []byte{':'}); !v.has(&h1.Field{Name: name}) {
			dst = append(dst, line...)
		}
	}
	return dst
}

func (v Vouched) has(f *h1.Field) bool {
	for _, name := range v {
		if f.LooksLike(name) {
			return true
		}
	}
	return false
}
