package lease

import (
	"net/netip"

	"github.com/skeinlb/skein/vip/internal/model"
	"github.com/skeinlb/skein/vip/internal/text"
)

// reportLone describes how this node does without a majority.
func (m *Machine) reportLone(now int64, r *Report) {
	l, j := &m.lone, &m.lone.judges
	r.Bids = true
	if !l.on {
		return
	}
	s := &r.standing
	*s = model.Standing{
		Available: l.available, Apart: l.apartFrom != 0, Reaches: l.available || j.well && !j.limited,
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

// judgeName is what the judges are to an operator.
func (m *Machine) judgeName() string {
	if m.lone.judges.pinged {
		return "tie-break"
	}
	return "gateway"
}

// explainCandidate says what keeps this node from taking VIP i without a majority.
func (m *Machine) explainCandidate(l *text.Prose, now int64, i int) {
	v := m.vips[i]
	t := &v.tenure
	own := m.ownBid(v)
	switch {
	case t.role != roleCandidate && t.role != roleSuspended:
	case now < t.rival.until && t.rival.role >= roleLone:
		l.Say("%s answers for the address, so this node does not take it", m.nameOf(t.rival.from))
	case now < t.rival.until && t.rival.beats(&own):
		l.Say("%s comes first among the nodes without a majority", m.nameOf(t.rival.from))
	case !own.connected && len(m.lone.judges.addrs) == 0:
		l.Say("this host has no default gateway, so it takes no address without a majority")
	case !own.connected:
		l.Say("the %s does not respond, so this node takes no address without a majority", m.judgeName())
	case t.inquiry.pause > 0 && t.inquiry.sent <= 1:
		l.Say("a host answers for the address, so this node does not take it")
	default:
		l.Say("this node takes the address if no host answers for it: %d of %d probes are sent", t.inquiry.sent, inquiryProbes)
	}
}
