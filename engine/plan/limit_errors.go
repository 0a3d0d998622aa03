package plan

import (
	"net/netip"
	"time"

	"github.com/skeinlb/skein/internal/base/variable"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// Watch is the account of a request in a limit with a ban.
type Watch struct {
	limit   *Limit
	account uint64
	client  netip.Addr
}

// CountsErrors reports whether l counts a request only at its end, because it looks at the response.
func (l *Limit) CountsErrors() bool { return l.phase > variable.Request }

// HasBan reports whether l bans clients. Watch then finds those, and Allow lets everybody pass.
func (l *Limit) HasBan() bool { return l.ban > 0 }

// Watch finds the account of a request. wait is how long its client is still turned away for what it has had before; 0: not at all. now is as for Allow.
func (l *Limit) Watch(q *h1.Request, client netip.Addr, now int64) (w Watch, wait time.Duration) {
	key := l.account(q, client)
	if key == 0 {
		return Watch{}, 0
	}
	if wait = l.table.Banned(key, client, now); wait > 0 {
		return Watch{}, wait
	}
	return Watch{l, key, client}, 0
}

// Failed counts the request, and bans a client that is above the rate with it.
func (w Watch) Failed(now int64) {
	if w.limit == nil {
		return
	}
	w.limit.table.CountError(w.account, w.client, w.limit.ban, now)
}

// Bans calls f for each ban, and lifts those for which it returns true. Addresses are looked up by
// their keys, so that their bans have a Client. f runs under the lock of a shard.
func (l *Limit) Bans(now int64, addresses []netip.Addr, f func(Ban) (lift bool)) {
	if l.ban == 0 || l.DryRun {
		return
	}
	named := map[uint64]netip.Addr{}
	if l.key.Key.Source == "client" && l.parts == nil {
		for _, a := range addresses {
			named[l.account(nil, a)] = a
		}
	}
	l.table.Bans(l.Name, named, now, f)
}
