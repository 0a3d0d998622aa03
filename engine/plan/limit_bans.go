package plan

import (
	"net/netip"
	"time"
)

// Ban is a client that a limit on errors turns away.
type Ban struct {
	Limit string
	Key   uint64 // It is the same on all nodes.
	Left  time.Duration
	// Client is the address that has last used the key here. It is invalid if none has, because
	// nodes send one another only keys.
	Client netip.Addr
}

// bannedClient is the address of a banned account.
type bannedClient struct {
	key  uint64
	addr netip.Addr
}

// nameBanned notes the address of a banned account. The caller holds the lock of its shard.
func (b *limitBucket) nameBanned(key uint64, client netip.Addr) {
	if b.banned == nil {
		b.banned = new([limitWays]bannedClient)
	}
	for i := range b.accounts {
		if b.accounts[i].key == key {
			b.banned[i] = bannedClient{key, client}
		}
	}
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
	visit := func(b *limitBucket) {
		for k := range b.accounts {
			a := &b.accounts[k]
			if -a.due <= now {
				continue
			}
			ban := Ban{Limit: l.Name, Key: a.key, Left: time.Duration(-a.due - now), Client: named[a.key]}
			if !ban.Client.IsValid() && b.banned != nil && b.banned[k].key == a.key {
				ban.Client = b.banned[k].addr
			}
			if f(ban) {
				a.due = 0
			}
		}
	}
	for i := range l.table.shards {
		s := &l.table.shards[i]
		s.mu.Lock()
		for k := range s.buckets {
			visit(&s.buckets[k])
		}
		s.mu.Unlock()
	}
}
