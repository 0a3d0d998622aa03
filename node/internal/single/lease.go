package single

import (
	"slices"
	"time"
)

// voucher is a node that certainly knew no newer choice than this one does at some moment.
type voucher struct {
	node string
	at   time.Time
	seat
	electorate []string // It is nil if only its fingerprint has arrived.
}

// seat is a node's place in the electorate that its log has.
type seat struct {
	Electorate uint64 // It is the fingerprint.
	Majority   uint8  // It is 0 if the node is not in the electorate.
}

func seatOf(node string, electorate []string, fingerprint uint64) seat {
	if !slices.Contains(electorate, node) {
		return seat{Electorate: fingerprint}
	}
	return seat{fingerprint, uint8(len(electorate)/2 + 1)}
}

// leaseUntil returns until when a majority vouches for the newest choice that this node has heard
// of.
func (c cluster) leaseUntil(backend string) time.Time {
	var all []voucher
	for _, n := range c.members {
		if v := c.vouched(n.Name, backend); !v.at.IsZero() {
			all = append(all, v)
		}
	}
	slices.SortFunc(all, func(a, b voucher) int { return b.at.Compare(a.at) })
	for i, v := range all {
		if isMajority(all[:i+1]) {
			return v.at.Add(lease)
		}
	}
	return time.Time{}
}

// vouched returns a node's newest echo that counts. Without one, its time is zero.
func (c cluster) vouched(node, backend string) voucher {
	v, r := voucher{node: node}, c.reports[node]
	namesOf := func(fingerprint uint64) []string {
		switch {
		case fingerprint == c.fingerprint:
			return c.voters
		case r != nil && fingerprint == r.Members:
			return r.Electorate
		}
		return nil
	}
	if node == c.self && c.synced {
		v.at, v.seat = c.now, c.summary.Seat
	}
	if r != nil && r.Synced {
		if _, has := r.Backends[backend]; has {
			v.at, v.seat = c.echoed[node], seatOf(node, namesOf(r.Members), r.Members)
		}
	}
	if n := c.notes[node]; n.Digest == c.summary.Digest && n.echoed.After(v.at) {
		v.at, v.seat = n.echoed, n.Seat
	}
	v.electorate = namesOf(v.Electorate)
	return v
}

// isMajority reports whether some of the vouchers are a majority of an electorate, and know no newer
// one. The next electorate is then not committed. So a leader's differs by at most one node, and each
// majority of it includes one of them.
//
// Electorates come in no order here. So those vouchers have the same one, or are a majority of each
// that any of them has.
func isMajority(all []voucher) bool {
	alike := map[seat]int{}
	for _, v := range all {
		alike[v.seat]++
		if alike[v.seat] == int(v.Majority) {
			return true
		}
	}
	named := slices.DeleteFunc(slices.Clone(all), func(v voucher) bool { return v.electorate == nil })
	for _, v := range named {
		votes := 0
		for _, other := range named {
			if slices.Contains(v.electorate, other.node) {
				votes++
			}
		}
		if 2*votes <= len(v.electorate) {
			return false
		}
	}
	return len(named) > 0
}
