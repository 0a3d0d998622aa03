package plan

import (
	"net/netip"

	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// lateCond is a condition that is decided when the head of its request is gone. Its largest parts
// that read only the request are tested early, and their results are kept, one byte for each.
//
// Negations are moved into those parts. So a further true result never makes the condition false,
// and a limit can take each part as true if any interpretation of the request makes it so.
type lateCond struct {
	early []*rule
	holds lateTest

	readsHeaders, readsDestination bool
}

type lateTest func(results []byte, from variable.Source) bool

func (p *Plan) compileLate(c *config.Cond) (_ *lateCond, err error) {
	l := &lateCond{readsDestination: usesDestination(c)}
	l.holds, err = l.compile(p, c, false)
	return l, err
}

func (l *lateCond) compile(p *Plan, c *config.Cond, negated bool) (lateTest, error) {
	switch {
	case c.Phase() <= variable.Request:
		if negated {
			c = &config.Cond{Op: config.Not, Args: []*config.Cond{c}}
		}
		r, err := p.compileRule(&config.Rule{Route: config.Route{When: c}}, 0)
		i := len(l.early)
		l.early = append(l.early, r)
		return func(results []byte, _ variable.Source) bool { return i < len(results) && results[i] != 0 }, err
	case c.Op == config.Not:
		return l.compile(p, c.Args[0], !negated)
	case c.Op == config.And, c.Op == config.Or:
		return l.compileList(p, c, negated)
	}
	l.readsHeaders = l.readsHeaders || c.Left.Field == config.FieldResponseHeader
	get := compileVariable(c.Left)
	accepts, err := compilePredicate(c)
	return func(_ []byte, from variable.Source) bool { return accepts(get(from)) != negated }, err
}

func (l *lateCond) compileList(p *Plan, c *config.Cond, negated bool) (lateTest, error) {
	var parts []*config.Cond
	early := &config.Cond{Op: c.Op}
	for _, arg := range c.Args {
		if arg.Phase() <= variable.Request {
			early.Args = append(early.Args, arg)
		} else {
			parts = append(parts, arg)
		}
	}
	if early.Args != nil {
		parts = append([]*config.Cond{early}, parts...)
	}
	tests := make([]lateTest, len(parts))
	for i, part := range parts {
		var err error
		if tests[i], err = l.compile(p, part, negated); err != nil {
			return nil, err
		}
	}
	all := (c.Op == config.And) != negated
	return func(results []byte, from variable.Source) bool {
		for _, holds := range tests {
			if holds(results, from) != all {
				return !all
			}
		}
		return all
	}, nil
}

// compileVariable returns what reads an operand that a Source has.
func compileVariable(o config.Operand) func(variable.Source) []byte {
	key, _ := variable.Find(o.Name)
	return func(from variable.Source) (v []byte) {
		if o.Field == config.FieldResponseHeader {
			v = from.ResponseHeader(o.Name)
		} else {
			v = from.Value(key)
		}
		if o.Lower {
			lowerInPlace(v)
		}
		return v
	}
}

func lowerInPlace(b []byte) {
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c | 0x20
		}
	}
}

// prepare returns a Scratch for the early tests. It leaves s as it is, because the verdict on the
// request points into that.
func (l *lateCond) prepare(s *Scratch, q *h1.Request, client netip.Addr) *Scratch {
	if s.second == nil {
		s.second = new(Scratch)
	}
	t := s.second
	t.q, t.client, t.rawPath, t.slash = q, client.Unmap(), q.Path, false
	t.SNI, t.Scheme, t.Port, t.Certificate = s.SNI, s.Scheme, s.Port, s.Certificate
	t.Source, t.Mapped = s.Source, s.Mapped
	if l.readsDestination && s.Source != nil {
		t.Destination = s.Source.Destination()
	}
	t.setHost(q)
	t.choices.reset(false)
	return t
}

func appendResult(results []byte, holds bool) []byte {
	if holds {
		return append(results, 1)
	}
	return append(results, 0)
}

// plainResults returns the early results for the request in s, as routes read it.
func (l *lateCond) plainResults(s *Scratch) []byte {
	t := l.prepare(s, s.q, s.client)
	t.notePath(s.q)
	t.first, t.rawPath = s, sentPath(s.q)
	t.name = t.name[:0]
	for _, r := range l.early {
		t.name = appendResult(t.name, r.matches(t))
	}
	return t.name
}

// notedCond is a lateCond whose early results are a value in the note of the request.
type notedCond struct {
	*lateCond // nil: there is no condition.
	values    *Values
	index     int
}

// addCond compiles c, which may be nil, and has its early results noted with v.
func (v *Values) addCond(p *Plan, c *config.Cond) (notedCond, error) {
	if c == nil {
		return notedCond{}, nil
	}
	l, err := p.compileLate(c)
	if l.early == nil {
		return notedCond{lateCond: l}, err
	}
	return notedCond{l, v, v.addComputed(c.String(), l.plainResults)}, err
}

func (c *notedCond) isTrue(note []byte, from variable.Source) bool {
	switch {
	case c.lateCond == nil:
		return true
	case c.values == nil:
		return c.holds(nil, from)
	}
	return c.holds(c.values.valueAt(note, c.index), from)
}
