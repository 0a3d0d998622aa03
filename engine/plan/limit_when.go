package plan

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// compileLimitConditions completes the limits, once the lists and backends are there.
func (p *Plan) compileLimitConditions() (err error) {
	for _, c := range p.Config.Limits {
		l, when := p.limits[c.Name], c.Counted()
		if when == nil {
			continue
		}
		if l.when, err = p.compileLate(when); err != nil {
			return fmt.Errorf("limit %q: when: %w", c.Name, err)
		}
		l.ReadsHeaders = l.when.readsHeaders
	}
	return nil
}

// Limited is a request that is about to be counted, after it was routed with Scratch.
type Limited struct {
	Front   *Frontend
	Action  *Action // It is nil for a session, whose Request is empty.
	Request *h1.Request
	Sent    []byte // The client has sent this path.
	Client  netip.Addr
	Scratch *Scratch
}

// AppendResults appends what Counts needs to know of a request. Like an access rule, a limit holds
// for every way in which a server may read the request.
func (l *Limit) AppendResults(results []byte, r *Limited) []byte {
	if l.when == nil || l.when.early == nil {
		return results
	}
	s := l.when.prepare(r.Scratch, r.Request, r.Client)
	byPath := slices.ContainsFunc(l.when.early, func(r *rule) bool { return r.byPath })
	s.matching.findReadings(r.Front, r.Action, byPath, r.Sent, s)
	for _, part := range l.when.early {
		undecided := part.byPath && s.matching.incomplete
		results = appendResult(results, undecided || s.matching.test(part, s).some)
	}
	return results
}

// Counts reports whether l counts a request. With CountsErrors, that is known only at its end.
func (l *Limit) Counts(results []byte, from variable.Source) bool {
	return l.when == nil || l.when.holds(results, from)
}
