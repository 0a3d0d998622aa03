package plan

import (
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/engine/internal/accounts"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Bandwidth is how fast the bodies of an exchange may go, or the bytes of a session. Immutable.
type Bandwidth struct {
	response, request accounts.Speed
	shared            []*Limit // of all that a client has
}

// compileBandwidth returns nil where everything may go at any speed.
func compileBandwidth(c config.Bandwidth, limits []*Limit) *Bandwidth {
	b := &Bandwidth{response: accounts.NewSpeed(c.Response, c.Burst), request: accounts.NewSpeed(c.Request, c.Burst)}
	for _, l := range limits {
		if (l.response.table != nil || l.request.table != nil) && !slices.Contains(b.shared, l) {
			b.shared = append(b.shared, l)
		}
	}
	if !b.response.Bounded() && !b.request.Bounded() && b.shared == nil {
		return nil
	}
	return b
}

// flowLimit is what all bodies of a client may have together, one way.
type flowLimit struct {
	rate  accounts.Rate
	table *accounts.Table // nil: any speed
}

// compileFlowLimit makes the limit of one direction, which goes on with the accounts of the last plan. A client has the same key in all tables of a limit.
func compileFlowLimit(c *config.Limit, perSecond int64, was *accounts.Table) flowLimit {
	if perSecond == 0 {
		return flowLimit{}
	}
	s := accounts.NewSpeed(perSecond, c.Bandwidth.Burst)
	rate := accounts.Rate{Burst: s.Depth, Speed: s}
	if was == nil {
		was = accounts.New(c.Size, rate)
	}
	return flowLimit{rate, was}
}

// Allowance is what one exchange may move in one direction: at its own speed, and within what its client has in all. It belongs to a loop.
type Allowance struct {
	speed accounts.Speed
	due   int64
	from  []share
}

// share is an account that an exchange has in common with others.
type share struct {
	*flowLimit
	key uint64
}

// Allow makes the allowances of an exchange: for its response, and for its request (nil: a session). They are false when any speed will do.
func (b *Bandwidth) Allow(q *h1.Request, client netip.Addr, response, request *Allowance) (slowsResponse, slowsRequest bool) {
	*response = Allowance{speed: b.response, from: response.from[:0]}
	*request = Allowance{speed: b.request, from: request.from[:0]}
	for _, l := range b.shared {
		key := l.account(q, client)
		if key == 0 {
			continue
		}
		if l.response.table != nil {
			response.from = append(response.from, share{&l.response, key})
		}
		if l.request.table != nil {
			request.from = append(request.from, share{&l.request, key})
		}
	}
	return response.slows(), request.slows()
}

func (a *Allowance) slows() bool { return a.speed.Bounded() || len(a.from) > 0 }

// Room returns how many bytes may go now; or, when there are none, how long to wait. now is in nanoseconds of the one clock that all loops share.
func (a *Allowance) Room(now int64) (n int, wait int64) {
	n = accounts.MostAtATime
	if a.speed.Bounded() {
		n, wait = a.speed.Room(a.due, now)
	}
	for _, s := range a.from {
		m, w := s.table.Room(s.key, now)
		n, wait = min(n, m), max(wait, w)
	}
	return n, wait
}

// Spend notes that so many bytes have gone.
func (a *Allowance) Spend(n int, now int64) {
	if a.speed.Bounded() {
		a.due = a.speed.Spent(a.due, now, n)
	}
	for _, s := range a.from {
		s.table.Spend(s.key, n, now)
	}
}
