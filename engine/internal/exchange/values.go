package exchange

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/engine/accesslog"
	"github.com/skeinlb/skein/engine/internal/message"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/base/variable"
)

// values gives conditions and texts what an exchange knows besides its request's head. They read
// the same entry as the access log, so a word means the same everywhere. A loop has one.
type values struct {
	g         *Group
	x         *Exchange  // It is nil for a flow of UDP, whose entry LogFlow fills in.
	flowTo    netip.Addr // It is the destination of that flow.
	entry     accesslog.Entry
	described bool // The entry is that of x.
	scratch   []byte

	// These stand in where there is no request.
	noRequest  message.Request
	connection plan.Scratch
}

// source returns the present values of x. It is valid until the next call on this loop.
func (x *Exchange) source() *values { return x.g.source(x) }

func (g *Group) source(x *Exchange) *values {
	v := &g.values
	v.g, v.x, v.described = g, x, x == nil
	return v
}

func (v *values) Value(k variable.Key) []byte {
	v.scratch = v.g.lines.writer.Ring.AppendValue(v.scratch[:0], k, v.describe())
	return v.scratch
}

func (v *values) describe() *accesslog.Entry {
	if !v.described {
		v.described = true
		v.x.describe(&v.entry)
	}
	return &v.entry
}

func (v *values) ResponseHeader(name string) []byte {
	if v.x == nil {
		return nil
	}
	for line := range bytes.Lines(v.x.rec.headers) {
		own, value, _ := bytes.Cut(line[:len(line)-1], []byte{':'})
		if (&message.Field{Name: own}).Is(name) {
			v.scratch = append(slices.Grow(v.scratch[:0], 1), value...) // An empty value is not nil.
			return v.scratch
		}
	}
	return nil
}

func (v *values) Destination() netip.Addr {
	if v.x == nil {
		return v.flowTo
	}
	return v.x.destination()
}

// Addressed is a Client that knows the address at which its request has arrived.
type Addressed interface{ Destination() netip.Addr }

func (x *Exchange) destination() netip.Addr {
	if side, ok := x.Asker().(Addressed); ok {
		return side.Destination()
	}
	return netip.Addr{}
}

// noteResponse keeps the headers of the final response, if a log or a limit reads them at the end.
func (x *Exchange) noteResponse(p *message.Response) {
	r, t := &x.rec, &x.g.texts
	if !r.keepsHeaders {
		return
	}
	t.lines = t.lines[:0]
	for i := range p.Fields {
		f := &p.Fields[i]
		t.lines = append(append(append(append(t.lines, f.Name...), ':'), f.Value...), '\n')
	}
	r.headers = x.g.Buffers.Save(r.headers, t.lines)
}

// describeConnection returns a Scratch for conditions and texts on an exchange without a request.
func (x *Exchange) describeConnection() *plan.Scratch {
	v := x.source()
	s := &v.connection
	s.SNI, s.Port, s.Certificate, s.Source = x.SNI, cmp.Or(x.ProxiedPort, x.Port), x.Certificate, v
	if x.Front.UsesDestination {
		s.Destination = v.Destination()
	}
	return s
}
