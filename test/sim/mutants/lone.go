package main

import "slices"

// loneTests are the tests of holding an address without a majority.
const loneTests = "Transcripts|Survivor|Alone|Lone|Blocked|Ordinary|Gateway|Newer|TieBreak"

// loneMutants returns the rules for a node without a majority, broken one by one.
func loneMutants() []*mutant {
	all := slices.Concat(
		broken("vip/internal/lease/lone.go",
			[3]string{"lone: the strict guarantee is ignored", "on := l.Serve", "on := true"},
		),
		broken("vip/internal/lease/lone_holder.go",
			[3]string{"lone: a holder ignores bids", "case m.outbid(now, i) &&", "case false &&"},
			[3]string{"lone: a holder needs no tie-break", "case !m.backed(now, v):", "case false:"},
			[3]string{"lone: connections are not kept", "if !mayResume || v.routing.in", "if !mayResume || true || v.routing.in"},
			[3]string{"lone: an old configuration stays", "case m.passesOn(now, v):", "case false:"},
			[3]string{"lone: a late grant closes the gate", "v.gateCloses-loneLead", "end-2*loneLead"},
		),
		broken("vip/internal/lease/conflict.go",
			[3]string{"lone: a conflict by ARP lasts", "return now-h.conflictFrom > bears", "return bears < 0"},
			[3]string{"lone: a reply evicts a holder", "counts := c.Announced && !holderBids && m.mayBeMember(c.MAC)", "counts := !holderBids"},
		),
		broken("vip/internal/lease/reunion.go",
			[3]string{"lone: no step follows", "if v.tenure.role != roleLone || from == 0", "if true || from == 0"},
		),
		broken("vip/internal/lease/inquiry.go",
			[3]string{"lone: a candidate needs no judge", "if !q.unjudged {", "if false {"},
			[3]string{"lone: replies prevent a failover", "q.opened+replyPatience,", "forever,"},
			[3]string{"lone: a stranger's address is taken", "case v.unclaimed():", "case false:"},
		),
		broken("vip/internal/lease/bid.go",
			[3]string{"lone: a holder that hears nobody wins", "cmp.Or(cmp.Compare(b.reach, o.reach), cmp", "cmp.Or(cmp"},
			[3]string{"lone: the later holder wins", "b.aloneFor, o.aloneFor", "o.aloneFor, b.aloneFor"},
			[3]string{"lone: a deaf holder stays", "|| deaf &&", "|| false && deaf &&"},
		),
		broken("vip/internal/lease/announce.go",
			[3]string{"lone: a loser announces", "restart(now + bidLife)", "restart(now)"},
		),
		broken("vip/internal/lease/candidate.go",
			[3]string{"lone: a last bid is waited for twice", "r.role == roleGranted &&", "false &&"},
			[3]string{"lone: a holder's heartbeat is ignored", " && !m.heldByPeer(i, 0)", ""},
			[3]string{"lone: a peer that has left is waited for", "!= 0 || p.hasLeft(i) {", "!= 0 {"},
		),
	)
	for _, m := range all {
		m.in, m.run = inVIP[:1], loneTests
	}
	return all
}
