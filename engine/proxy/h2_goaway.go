package proxy

import (
	"math/rand/v2"
	"time"
)

const (
	// When all clients have to leave, their GOAWAY frames are spread in time, so that they do not all connect anew at once.
	goAwayGap    = int64(10 * time.Millisecond)  // between two on a loop, while they fit into the spread
	goAwaySpread = int64(500 * time.Millisecond) // half of the shortest drain, that of a replaced process

	// goAwayWait is how long the second GOAWAY waits for the answer to its PING. Many clients do not read from an idle connection.
	goAwayWait = int64(2 * time.Second)
)

// leave has the client open no more streams here.
func (m *h2conn) leave() {
	if m.Leaving() {
		return
	}
	m.Leave()
	m.touch()
	m.w.loop.SetTimer(&m.goAway, m.w.loop.Now()+goAwayWait)
}

// leaveSoon is leave for one of many clients.
func (m *h2conn) leaveSoon() {
	if m.Leaving() || m.goAway.Set() {
		return
	}
	now := m.w.loop.Now()
	if at := m.w.goAwayTime(now); at > now {
		m.w.loop.SetTimer(&m.goAway, at)
		return
	}
	m.leave()
}

// goAwayTime reserves the time at which one more client is told to leave.
func (w *Worker) goAwayTime(now int64) int64 {
	at := max(now, w.nextGoAway)
	if at > now+goAwaySpread {
		return now + rand.Int64N(goAwaySpread)
	}
	w.nextGoAway = at + goAwayGap
	return at
}

// Expired sends the GOAWAY that is due.
func (m *h2conn) Expired() {
	switch {
	case m.Left():
	case m.Leaving():
		m.FinishLeaving()
		m.touch()
	default:
		m.leave()
	}
}
