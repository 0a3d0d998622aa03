package proxy

import (
	"time"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/loop"
	"github.com/skeinlb/skein/engine/plan"
)

// streamPace is the pace of one stream. Streams share their client's bandwidth, so none is too slow while its connection as a whole is fast enough.
type streamPace struct {
	pace
	moved    uint64 // bytes of its bodies
	connMark uint64 // h2conn.moved at the last look
}

// count notes that so many bytes of a body have come or gone.
func (s *h2stream) count(n int) {
	s.pace.moved += uint64(n)
	s.m.moved += uint64(n)
}

// Await sets the deadline of what the exchange waits for.
func (s *h2stream) Await(what exchange.Awaited) {
	l, p := s.m.w.loop, &s.pace
	of := noPace
	switch what {
	case exchange.Nothing:
		p.of = noPace
		l.StopTimer(&s.timer)
		return
	case exchange.Taking:
		of = takesResponse
	case exchange.Sending:
		if b := s.x.Backend(); b == nil || !b.HTTP2 { // a stream of gRPC has a message now and then, and occupies no connection to its server
			of = sendsBody
		}
	}
	if s.m.c.minRate(of) == 0 {
		of = noPace
	}
	if p.of != of {
		p.pace = pace{of: of, due: l.Now() + int64(s.front.MinRate.Grace)}
	}
	p.limit = l.Now() + int64(s.front.Timeouts.Client)
	s.setTimer()
}

// setTimer has the timer fire at the deadline, or for a look before that.
func (s *h2stream) setTimer() {
	at := s.pace.limit
	if s.pace.of != noPace {
		at = min(at, s.pace.due)
	}
	s.m.w.loop.SetTimer(&s.timer, at)
}

// overdue says why a stream whose timer has fired has to end. If it may go on, that is plan.None, and the timer is set again.
func (s *h2stream) overdue() plan.Failure {
	m, p := s.m, &s.pace
	now, grace := m.w.loop.Now(), int64(s.front.MinRate.Grace)
	if s.stalled && !s.Blocked() { // it waits for its turn, and the client is not late while it takes other responses
		p.limit = max(p.limit, m.order.turnAt+int64(s.front.Timeouts.Client))
	}
	if now >= p.limit && s.stalled {
		p.limit = s.lastDelivery() + int64(s.front.Timeouts.Client)
	}
	if now >= p.limit {
		return plan.ClientTimeout
	}
	if p.of != noPace && now >= p.due {
		share := m.c.minRate(p.of) * uint64(grace) / uint64(time.Second)
		moved := m.moved
		if p.of == takesResponse { // Bytes count when they have arrived.
			moved -= min(moved, uint64(len(m.c.pend)-m.c.off+loop.Unacked(m.c.fd)))
		}
		if moved >= p.connMark+share {
			share = 0
		}
		p.due, p.connMark = now+grace, moved
		if !p.keeps(p.moved, share) {
			if p.of == sendsBody {
				return plan.SlowRequest
			}
			return plan.SlowResponse
		}
	}
	s.setTimer()
	return plan.None
}
