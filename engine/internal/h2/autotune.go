package h2

import "github.com/skeinlb/skein/engine/internal/budget"

// A peer can send one window in a round trip. So the window of a stream follows what its receiver
// takes in a round trip, as that of TCP does.
const (
	// headroom is the factor between the two. A sender in slow start doubles its rate in each round
	// trip, and a lost packet holds the data behind it up for one more.
	headroom = 4

	// maxGrowth is enough for 900 Mbit/s at 300 ms.
	maxGrowth = 32 << 20

	// A peer is far if its round trip takes so many ns. The first windows do not slow a nearer one.
	farFrom = 500e3

	// The windows of a client grow only after a server has got so much of one upload. The kernel of
	// a server that reads nothing takes up to 128 KiB.
	trialBytes = 144 << 10

	// A far peer gets an update for each such part of a window, so that most of it stays open.
	farSteps = 8
)

// Meter provides the measurements by which the windows of a Conn grow.
type Meter interface {
	// Now returns the time of the clock that Receive is given.
	Now() int64

	// Unsent returns how many bytes of those reported to Took still wait in a socket of this host.
	Unsent(s *Stream) int
}

// path is the state of a connection whose windows can grow.
type path struct {
	rtt        int64 // The shortest round trip so far, in ns; 0 means unknown.
	settingsAt int64 // When our first SETTINGS were sent.
	tried      bool  // A receiver has got trialBytes.
	lastGrowth int   // What the stream that was measured last has needed.
}

// tuning is the state of a stream whose window can grow.
//
// The peer can never make the owner hold more than Window + boost + granted, and granted is on the
// connection's Account. 0 <= growth <= granted.
type tuning struct {
	growth  int // The window is opened by so much beyond its usual size.
	granted int

	taken, measured int64 // Bytes reported to Took, in all and at the last measurement.
	epochAt         int64 // The present measurement began at this time,
	epochFrom       int64 // when the receiver had got so many bytes.
	inherited       bool  // It has been offered the growth of the streams before it.

	// A byte beyond the former limit arrives one round trip after a WINDOW_UPDATE at the earliest.
	// This needs no PING, for which gRPC servers may close a connection.
	timing      bool
	updateAt    int64
	beforeLimit int
}

func (p *path) far() bool { return p.rtt >= farFrom }

// sampleRTT takes the time since a frame that the peer has now reacted to. No sample is shorter
// than the round trip, so the shortest is the best.
func (c *Conn) sampleRTT(since int64) {
	if rtt := max(1, c.now-since); c.Meter != nil && (c.rtt == 0 || rtt < c.rtt) {
		c.rtt = rtt
	}
}

// timeUpdate begins a sample with a WINDOW_UPDATE that s.due does not include yet.
func (c *Conn) timeUpdate(s *Stream) {
	if c.Meter != nil && !s.timing && !c.Crowded() {
		s.timing, s.updateAt, s.beforeLimit = true, c.Meter.Now(), s.due
	}
}

// timeData ends the sample if n more bytes pass the former limit.
func (c *Conn) timeData(s *Stream, n int) {
	if !s.timing {
		return
	}
	s.beforeLimit -= n
	if s.beforeLimit < 0 {
		s.timing = false
		c.sampleRTT(s.updateAt)
	}
}

// tune sets the growth of a stream whose window would be base without it.
func (c *Conn) tune(s *Stream, base int) {
	if s.taken-s.measured < int64(base+s.growth)/farSteps {
		return
	}
	want := min(c.neededGrowth(s, base), maxGrowth, s.granted+c.Account.Room())
	if s.left >= 0 {
		want = int(min(int64(want), s.left+int64(s.owed)))
	}
	if c.Account.State.Level() >= budget.Tight {
		want = 0
	}
	s.growth = want
	// What the peer may still send stays on the account.
	c.setGranted(s, max(want, min(s.granted, s.due+s.owed-base)))
}

// neededGrowth measures the rate of a stream's receiver. The result rises at once, and falls by a
// quarter in a round trip at most.
func (c *Conn) neededGrowth(s *Stream, base int) int {
	now, unsent := c.Meter.Now(), c.Meter.Unsent(s)
	if s.measured == 0 {
		s.epochAt = now
	}
	s.measured = s.taken
	delivered := s.taken - int64(unsent)
	perTrip, least := float64(delivered-s.epochFrom), s.growth
	if elapsed := now - s.epochAt; elapsed >= c.rtt {
		perTrip *= float64(c.rtt) / float64(elapsed)
		least -= least / 4
		s.epochAt, s.epochFrom = now, delivered
	}
	// The sender's TCP is up to speed after an earlier body, so the next one begins where that was.
	if !s.inherited && unsent == 0 && delivered >= int64(c.Window)/2 {
		s.inherited = true
		least = max(least, c.lastGrowth-c.Account.Held())
	}
	c.tried = c.tried || c.Client || delivered >= trialBytes
	if !c.tried {
		return least
	}
	need := max(least, int(min(headroom*perTrip, 2*maxGrowth))-base)
	if s.inherited {
		c.lastGrowth = need
	}
	return need
}

// setGranted changes what s has on the account. The window of the connection changes by as much,
// so that a grown stream that stalls blocks no other.
func (c *Conn) setGranted(s *Stream, n int) {
	change := n - s.granted
	switch {
	case change == 0:
		return
	case change > 0:
		c.Account.Take(change)
	default:
		c.Account.Return(-change)
	}
	s.granted = n
	c.returned(change)
}
