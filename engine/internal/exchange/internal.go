package exchange

import (
	"bytes"
	"net/http"
	"slices"

	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
)

// keepOriginal keeps the head of the request as it was judged, if it is needed after the route has
// changed it: for a directory or a script behind a rewrite, or for an internal redirect.
func (x *Exchange) keepOriginal(q *message.Request) {
	b := x.backend
	if x.Front.Internal != nil || x.action.Rewrite != nil && (b.Files != nil || b.FastCGI != nil) {
		x.original = q.AppendHead(x.g.Buffers.Get(q.N+64), &message.ToServer{Proto: x.asked(q)})
	}
}

// OriginalTarget returns the path and query from before the route's rewrite, or nil without one.
// stripped reports that the rewrite removes a prefix.
func (x *Exchange) OriginalTarget() (target []byte, stripped bool) {
	if x.original == nil || x.action.Rewrite == nil || x.fetched {
		return nil, false
	}
	_, rest, _ := bytes.Cut(x.original, []byte{' '})
	target, _, _ = bytes.Cut(rest, []byte{' '})
	return target, x.action.Rewrite.Strips()
}

// keptFields are the fields of a response with X-Accel-Redirect that the client gets with the file.
// nginx keeps the same.
var keptFields = []string{"set-cookie", "content-type", "content-disposition", "cache-control", "expires"}

// redirectInside answers with the internal route that a server names in X-Accel-Redirect. It
// returns false if p is a response for the client.
func (x *Exchange) redirectInside(p *message.Response) bool {
	if x.Front.Internal == nil || p.Header("x-accel-redirect") == nil {
		return false
	}
	g, q := x.g, &x.g.asking
	x.rec.server.Status[min(p.Status/100, 5)].Inc()
	var a *plan.Action
	if x.whole && !x.fetched && x.original != nil && q.Parse(x.original, message.Any(x.original)) == message.OK {
		a = x.routeInside(q, p.Header("x-accel-redirect"))
	}
	if a == nil || a.Backend == nil {
		x.Page(http.StatusBadGateway, plan.NoRoute, message.OK)
		return true
	}
	for i := range p.Fields {
		if f := &p.Fields[i]; slices.ContainsFunc(keptFields, f.Is) {
			x.fields = append(x.fields, message.Field{Name: bytes.ToLower(f.Name), Value: bytes.Clone(f.Value)})
		}
	}
	x.rememberGiven(p)
	if cookie := x.cookie(); cookie != nil {
		x.fields = append(x.fields, message.Field{Name: []byte("set-cookie"), Value: cookie})
	}
	if x.cached != nil && x.cached.behind { // No client waits for it.
		x.cut(Reset)
		return true
	}
	x.forgetNote()
	if x.action = a; a.Values != nil && !x.noteValues(q) || a.Rewrite != nil && !x.rewrite(q) {
		return true
	}
	x.chooseEncoding(q)
	if a.Bandwidth != nil && !x.braked {
		x.slowDown(a.Bandwidth, q)
	}
	x.change(a.RequestChanges, &q.Head)
	g.addr = x.addr.AppendTo(g.addr[:0])
	text := q.AppendHead(g.Buffers.Get(q.N), &message.ToServer{Edits: x.edits(a.Request, a.RequestLines), For: g.addr, Proto: q.ForwardedProto()})
	x.detach(Whole)
	x.restart(p.Status, text, true)
	x.handOn(a.Backend, plan.None)
	return true
}

// routeInside makes q a GET for target, and returns its internal route, or nil.
func (x *Exchange) routeInside(q *message.Request, target []byte) *plan.Action {
	const digits = "0123456789ABCDEF"
	var escaped []byte // Applications write the names of files as they are.
	for _, c := range target {
		if c <= ' ' || c > '~' || c == '#' || c == '\\' {
			escaped = append(escaped, '%', digits[c>>4], digits[c&15])
		} else {
			escaped = append(escaped, c)
		}
	}
	if q.Query = nil; q.Retarget(escaped) != message.OK {
		return nil
	}
	if !x.head {
		q.Method = []byte("GET")
	}
	q.Body, q.Expect100, q.Upgrade, q.MaxForwards = message.NoBody, false, nil, -1
	x.upgrade = false
	return x.route(x.Front.Internal, q)
}

// addKept adds the fields that were kept from the response with X-Accel-Redirect.
func (x *Exchange) addKept(p *message.Response) {
	file := p.Status < 300 || p.Status == http.StatusNotModified
	parts := bytes.HasPrefix(p.Header("content-type"), []byte("multipart/byteranges"))
	x.fields = slices.DeleteFunc(x.fields, func(f message.Field) bool {
		return !file && !f.Is("set-cookie") || parts && f.Is("content-type")
	})
	p.Fields = slices.DeleteFunc(p.Fields, func(own message.Field) bool {
		return !own.Is("set-cookie") && slices.ContainsFunc(x.fields, func(f message.Field) bool { return own.Is(string(f.Name)) })
	})
	p.Fields = append(p.Fields, x.fields...)
}
