package proxy

import "time"

// schedule decides which response of an HTTP/2 connection is sent next (RFC 9218 10). While the connection has room, each is sent as it arrives. When it
// has none, responses queue up, and get turns. A turn lasts until the room is used up again, or the response has nothing more for now.
type schedule struct {
	backlog bool      // responses wait for the connection, so none may pass them
	current *h2stream // whose turn it is; nil: nobody's
	places  uint64    // that have been given in the queue
	turns   uint64
	turnAt  int64 // when the last one began
}

// Every so many turns go to the response that has waited longest, whatever its priority, if it has waited for so long. Otherwise its server would take
// the connection for dead (RFC 9218 10.1).
const (
	starvedTurn  = 16
	starvedAfter = int64(time.Second)
)

// Room is how much of the response is taken now.
func (s *h2stream) Room() int {
	m, o := s.m, &s.m.order
	n := m.room(&s.Stream)
	if n > 0 {
		if !o.backlog || o.current == s {
			return n
		}
		m.touch()
	}
	if !s.Blocked() {
		o.backlog = true
	}
	if !s.stalled {
		o.places++
		s.stalled, s.place, s.stalledAt = true, o.places, m.w.loop.Now()
		m.stalled++
	}
	return 0
}

// widen gives turns to the responses that wait, as long as the connection has room.
func (m *h2conn) widen() {
	o := &m.order
	for m.stalled > 0 {
		if m.socketRoom() == 0 || m.SharedRoom() <= 0 {
			return
		}
		s := m.nextTurn()
		if s == nil {
			break
		}
		o.current, o.turnAt = s, m.w.loop.Now()
		o.turns++
		s.resume()
		if o.current = nil; m.c.h2 != m {
			return
		}
	}
	o.backlog = false
}

// nextTurn returns the most urgent response that can go on, and of equally urgent ones that which has waited longest. Of those that are not incremental only
// the oldest request takes part. If the client sends no priorities, all take part: it may be a proxy with the requests of many.
func (m *h2conn) nextTurn() *h2stream {
	var best, longest *h2stream
	var sequential [8]bool // by urgency: one that is not incremental has been met
	for _, s := range m.streams {
		if !s.stalled || s.Blocked() {
			continue
		}
		if longest == nil || s.place < longest.place {
			longest = s
		}
		if !s.Incremental && m.Prioritized() {
			if sequential[s.Urgency] {
				continue
			}
			sequential[s.Urgency] = true
		}
		if best == nil || s.Urgency < best.Urgency || s.Urgency == best.Urgency && s.place < best.place {
			best = s
		}
	}
	if longest != nil && m.order.turns%starvedTurn == starvedTurn-1 && m.w.loop.Now()-longest.stalledAt >= starvedAfter {
		return longest
	}
	return best
}

// resume has the response go on: there is room again.
func (s *h2stream) resume() {
	s.stalled = false
	s.m.stalled--
	if x := s.x; x != nil {
		x.ResumeResponse()
		if s.x == x {
			x.Arm()
		}
	}
}
