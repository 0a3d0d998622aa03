package plan

import (
	"net/netip"
	"time"

	"github.com/skeinlb/skein/engine/h1"
	"github.com/skeinlb/skein/internal/base/variable"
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
	b := l.table.shard(key)
	b.mu.Lock()
	defer b.mu.Unlock()
	if a := b.find(key); a != nil && a.due < 0 { // until then
		if wait = time.Duration(-a.due - a.present(now)); wait > 0 {
			a.used = a.present(now)
			b.refused.Add(1)
			b.bucket(key).nameBanned(key, client)
			return Watch{}, wait
		}
		a.due = 0
	}
	return Watch{l, key, client}, 0
}

// Failed counts the request, and bans a client that is above the rate with it.
func (w Watch) Failed(now int64) {
	if w.limit == nil {
		return
	}
	l := w.limit
	b := l.table.shard(w.account)
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.take(w.account, now)
	if a.due < 0 {
		return
	}
	now = a.present(now)
	a.due = max(a.due, now) + b.rate.interval
	if a.due-now > b.rate.burst {
		a.due = -(now + l.ban)
		b.bucket(w.account).nameBanned(w.account, w.client)
	}
	l.table.changed(a, 1)
}
