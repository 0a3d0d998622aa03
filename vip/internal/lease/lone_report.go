package lease

import (
	"net/netip"

	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/text"
)

// reportLone describes how this node does without a majority.
func (m *Machine) reportLone(now int64, r *Report) {
	l, j := &m.lone, &m.lone.judges
	if !l.on {
		return
	}
	s := &r.standing
	*s = model.Standing{
		Available: l.available, Apart: l.apartFrom != 0, Reaches: l.plain() || j.well && !j.limited,
		Pings: j.pinged, Limited: j.limited, Tiebreak: s.Tiebreak[:0],
	}
	for k, a := range j.addrs {
		heard := j.answers[k].heard
		s.Tiebreak = append(s.Tiebreak, model.Tie{Addr: r.judge(a), Up: heard > 0 && now-heard < askWell})
	}
	r.WithoutMajority = s
	if l.pair {
		s.Apart = !m.peers[0].present()
		r.Pair = s
	}
}

func (r *Report) judge(a netip.Addr) string {
	key := netip.AddrPortFrom(a, 0)
	if _, ok := r.addrs[key]; !ok {
		Again(&r.addrs)[key] = a.String()
	}
	return r.addrs[key]
}

// explainCandidate says what keeps this node from taking VIP i without a majority.
func (m *Machine) explainCandidate(l *text.Prose, now int64, i int) {
	v := m.vips[i]
	t := &v.tenure
	own := m.ownBid(now, v)
	switch {
	case t.role != roleCandidate && t.role != roleSuspended:
	case now < t.rival.until && t.rival.role >= roleLone:
		l.Say("%s answers for the address, so this node does not take it", m.nameOf(t.rival.from))
	case now < t.rival.until && t.rival.beats(&own):
		l.Say("%s comes first among the nodes without quorum", m.nameOf(t.rival.from))
	case !own.connected && m.lone.judges.pinged:
		l.Say("the tie-breaker does not respond, so this node takes no VIP without quorum")
	case !own.connected:
		l.Say("neither a gateway nor another node responds, so this node takes no VIP without quorum")
	case t.inquiry.replied != 0 && v.unclaimed():
		l.Say("another host answers for the address, and this cluster has never held it")
	case t.inquiry.replied != 0 && v.defenderAt != 0:
		l.Say("another host has defended the address, so this node does not take it")
	default:
		l.Say("this node takes the address unless another node reports that it holds it")
	}
}
