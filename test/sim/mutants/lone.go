package main

import "slices"

// loneTests are the tests of holding an address without a majority.
const loneTests = "Transcripts|Survivor|Alone|Lone|Blocked|Ordinary|Gateway|Newer|Older|TieBreak"

// loneMutants returns the rules for a node without a majority, broken one by one.
func loneMutants() []*mutant {
	all := slices.Concat(
		broken("vip/internal/lease/lone.go",
			[3]string{"lone: an older guard is ignored", "on = on && !p.predatesBids()", "_ = p"},
			[3]string{"lone: the strict guarantee is ignored", "on := l.Serve", "on := true"},
			[3]string{"lone: an answer to a probe does not count", "t.inquiry.answered(now)", ""},
			[3]string{"lone: a holder ignores bids", "case m.outbid(now, i), m.over", "case m.over"},
			[3]string{"lone: a holder needs no judge", "case !m.backed(now, v):", "case false:"},
			[3]string{"lone: connections are not kept", "if !l.on || hopeless ||", "if true || hopeless ||"},
			[3]string{"lone: an old configuration stays", "case m.passesOn(now, i):", "case false:"},
			[3]string{"lone: a conflict by ARP lasts", "if now-t.conflictFrom >= conflictLeast {", "if false {"},
			[3]string{"lone: no step follows", "if v.tenure.role != roleLone || from == 0", "if true || from == 0"},
		),
		broken("vip/internal/lease/candidate.go",
			[3]string{"lone: a candidate needs no judge", "if outermost &&", "if outermost && false &&"},
			[3]string{"lone: a holder's heartbeat is ignored", " && !m.heldByPeer(i, 0)", ""},
			[3]string{"lone: a peer that has left is waited for", "!= 0 || p.hasLeft(i) {", "!= 0 {"},
		),
	)
	for _, m := range all {
		m.in, m.run = inVIP[:1], loneTests
	}
	return all
}
