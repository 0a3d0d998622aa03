package plan

import (
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine/internal/accounts"
	"github.com/skeinlb/skein/engine/internal/reading"
	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Limit bounds what one client may do, however many loops it comes by. Immutable but for its table, which outlives plans.
type Limit struct {
	Name   string
	Status int           // of the answer to what is too much
	Delay  time.Duration // after which that comes
	Drop   config.Drop   // there is none
	DryRun bool          // It counts, and refuses nothing.

	ReadsHeaders bool           // Its condition reads those of the response.
	when         *lateCond      // nil: everything counts.
	phase        variable.Phase // The condition is known then.

	key         StickyTable    // for its KeyOf
	parts       []keyPart      // in its place: what makes a client together; nil: that alone
	names       []reading.Name // The headers, cookies and parameters in the key.
	readsPath   bool           // The key has the path.
	ban         int64          // ns for which a client above the rate is refused; 0: only the excess is
	connections int32          // open at once; 0: any number
	requests    int32          // open at once; 0: any number. The accounts count either these or connections.
	prefix      int            // of IPv6 addresses
	table       *accounts.Table
	rate        accounts.Rate // The table has it from ActivateLimits on.

	response, request flowLimit // of all that a client has
}

// compileLimits makes c's limits; those that old has with the same key and size go on with their accounts.
func compileLimits(c *config.Config, old *Plan) map[string]*Limit {
	limits := make(map[string]*Limit, len(c.Limits))
	for _, cl := range c.Limits {
		l := &Limit{
			Name: cl.Name, Status: cl.Status, Delay: cl.Delay, Drop: cl.Drop, key: *compileTable(&config.StickyTable{Key: cl.Key, Size: cl.Size}, cl.Name),
			connections: int32(cl.Connections), requests: int32(cl.MaxRequests), prefix: cl.IPv6Prefix,
			DryRun: cl.DryRun, phase: cl.Counted().Phase(),
		}
		if cl.Rate.Count > 0 {
			l.rate.Interval = max(1, int64(cl.Rate.Per)/int64(cl.Rate.Count))
			l.rate.Burst = l.rate.Cost(int64(cl.Burst))
		}
		l.ban, l.parts, l.names = int64(cl.Ban), compileParts(cl, c), keyNames(cl, c)
		l.readsPath = keyReadsPath(cl, c)
		was := old.limits[cl.Name]
		if was == nil || was.DryRun != l.DryRun || was.key.Key != cl.Key || !slices.EqualFunc(was.parts, l.parts, keyPart.equal) || (was.ban > 0) != (l.ban > 0) || (was.requests > 0) != (l.requests > 0) || was.key.Size != cl.Size || was.prefix != cl.IPv6Prefix {
			was = &Limit{}
		}
		if l.table = was.table; l.table == nil {
			l.table = accounts.New(cl.Size, l.rate)
		}
		l.response = compileFlowLimit(cl, cl.Bandwidth.Response, was.response.table)
		l.request = compileFlowLimit(cl, cl.Bandwidth.Request, was.request.table)
		limits[cl.Name] = l
	}
	return limits
}

// ActivateLimits puts the rates of p into force for the accounts that it has inherited. Compiling
// cannot do that, because the plan may still be rejected. now is as for Limit.Allow.
func (p *Plan) ActivateLimits(now int64) {
	for _, l := range p.limits {
		l.table.SetRate(l.rate, now)
		for _, f := range [...]flowLimit{l.response, l.request} {
			if f.table != nil {
				f.table.SetRate(f.rate, now)
			}
		}
	}
}

// Limit returns the limit of that name, or nil.
func (p *Plan) Limit(name string) *Limit { return p.limits[name] }

// bounds returns the limits of those names, which a valid configuration has.
func (p *Plan) bounds(names []string) []*Limit {
	var ls []*Limit
	for _, n := range names {
		if l := p.limits[n]; l != nil {
			ls = append(ls, l)
		}
	}
	return ls
}

// account returns the key of the account that a request belongs to; 0: to none, since the request has not what the key asks for. q
// is nil for a connection.
func (l *Limit) account(q *h1.Request, client netip.Addr) uint64 {
	if l.key.Key.Source == "client" && client.Is6() && !client.Is4In6() {
		if p, err := client.Prefix(l.prefix); err == nil {
			client = p.Addr()
		}
	}
	if l.parts != nil {
		return l.together(q, client)
	}
	key, ok := l.key.KeyOf(q, client)
	if !ok {
		return 0
	}
	return max(1, l.table.Hash(key[:]))
}

// Allow takes one request of the client from its rate. When that is too much, it returns after how long it would not be. now is in
// nanoseconds of the one clock that all loops share.
func (l *Limit) Allow(q *h1.Request, client netip.Addr, now int64) (wait time.Duration, ok bool) {
	if l.rate.Interval == 0 || l.ban > 0 {
		return 0, true
	}
	key := l.account(q, client)
	if key == 0 {
		return 0, true
	}
	return l.table.Allow(key, now)
}

// readsRequests says that l knows clients by what stands in their requests, or looks at answers.
func (l *Limit) readsRequests() bool {
	return l.key.Key.Source != "client" && l.key.Key.Source != "" || l.parts != nil || l.phase > variable.Connection || l.requests > 0
}

// Open takes a place for a connection from peer. The account is for Close; 0: none was needed. ok is false when it has too many.
func (l *Limit) Open(peer netip.Addr, now int64) (acct uint64, ok bool) {
	if l.connections == 0 {
		return 0, true
	}
	return l.table.Open(l.account(nil, peer), l.connections, now)
}

// OpenRequest is Open for a request. held reports whether the request has a place in an account.
func (l *Limit) OpenRequest(q *h1.Request, client netip.Addr, now int64, held func(acct uint64) bool) (acct uint64, ok bool) {
	if l.requests == 0 {
		return 0, true
	}
	key := l.account(q, client)
	if key == 0 || held(key) {
		return 0, true
	}
	return l.table.Open(key, l.requests, now)
}

// Close gives a place back. An account that had to make room meanwhile has none to give back to.
func (l *Limit) Close(acct uint64) {
	l.table.Close(acct)
}

// CountsConnections says that Open may say no.
func (l *Limit) CountsConnections() bool { return l.connections > 0 }

// Refused returns how often l said no. Any goroutine may call it.
func (l *Limit) Refused() uint64 {
	return l.table.Refused()
}
