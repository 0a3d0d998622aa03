package cache

// Moment is the number of purges and invalidations so far.
type Moment uint64

// removals are the latest purges and invalidations. An answer that was on its way during one of them may be what it was meant to remove.
type removals struct {
	purges    [64]purge          // the newest first
	addresses [1024]invalidation // by hash
}

type purge struct {
	at     Moment
	chosen func(url string) bool
}

type invalidation struct {
	hash   uint64
	at     Moment
	before Moment // of the last one that had to give up this place
}

// Moment is what to note before a server is asked, for Add.
func (c *Cache) Moment() Moment { return Moment(c.moment.Load()) }

func (r *removals) notePurge(at Moment, chosen func(url string) bool) {
	copy(r.purges[1:], r.purges[:])
	r.purges[0] = purge{at, chosen}
}

func (r *removals) noteInvalidation(at Moment, hash uint64) {
	v := r.place(hash)
	if v.hash != hash {
		v.hash, v.before = hash, v.at
	}
	v.at = at
}

func (r *removals) place(hash uint64) *invalidation {
	return &r.addresses[hash%uint64(len(r.addresses))]
}

// affect says whether the address of o was removed after a moment. It says true also when that is not known any more.
func (r *removals) affect(o *Object, since Moment) bool {
	if v := r.place(o.hash); v.before > since || v.hash == o.hash && v.at > since {
		return true
	}
	for _, p := range r.purges[:] {
		if p.at <= since {
			return false
		}
		if p.chosen(o.url) {
			return true
		}
	}
	return true
}
