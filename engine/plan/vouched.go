package plan

import (
	"bytes"
	"slices"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Vouched are the names, in lower case, of the headers in which skein tells servers who a client
// is. A server trusts them on every path, so they never come from a client on any route of the
// frontend. The view of a site may have fewer: see config.Site.
type Vouched []string

func (p *Plan) compileVouched(c *config.Frontend) Vouched {
	names := p.Config.IdentityHeaders(c.Auth, c.RequestHeaders)
	for _, r := range c.Routes {
		request, _ := c.HeaderEdits(r)
		names = append(names, p.Config.IdentityHeaders(r.Auth, request[1:]...)...)
	}
	for _, r := range c.Rules {
		names = append(names, p.Config.IdentityHeaders(r.Auth, r.RequestHeaders)...)
	}
	return newVouched(names)
}

func newVouched(names []string) Vouched {
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), h1.Owned)
}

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
