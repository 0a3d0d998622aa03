package h3

import "time"

// These are the windows of a request's body.
const (
	narrowWindow = 64 << 10 // While memory is short.
	firstWindow  = 128 << 10
	freeWindow   = 256 << 10 // What is beyond it counts against the budget of memory.

	// quic-go ends a connection that has 4,096 gaps in a stream. With this window that cannot
	// happen, even if every other packet is lost.
	lastWindow = 8 << 20

	// maxGrowth bounds the growth of all windows of a connection.
	maxGrowth = 4 * lastWindow
)

// uploadWindow follows the window that quic-go gives a stream. quic-go doubles it whenever half of
// it is read within two round trips, and can neither be asked for it nor be told not to. So the
// same rule is applied here, one step ahead. If the budget has no room for the next size, the body
// is read so slowly that the window stays.
type uploadWindow struct {
	size, limit int
	read        int // Bytes of the present epoch.
	since       time.Time
}

// count adds n bytes that were read, and reports whether an epoch is complete.
func (w *uploadWindow) count(n int) bool {
	if w.size >= w.limit {
		return false
	}
	w.read += n
	return w.read >= w.size/2
}

// endEpoch returns by how much the window has grown, or for how long reading must pause instead.
func (w *uploadWindow) endEpoch(now time.Time, rtt time.Duration, room int) (growth int, pause time.Duration) {
	early := 4*rtt*time.Duration(w.read)/time.Duration(w.size) - now.Sub(w.since)
	switch {
	case early <= 0:
	case room >= w.size:
		growth = w.size
		w.size *= 2
	default:
		pause = early
	}
	w.read, w.since = 0, now.Add(pause)
	return growth, pause
}

// chargeWindow accounts for n bytes of the body that were read. It may block.
func (r *request) chargeWindow(w *uploadWindow, n int) {
	if !w.count(n) {
		return
	}
	c := r.c
	rtt := c.ConnectionStats().SmoothedRTT
	c.mu.Lock()
	growth, pause := w.endEpoch(time.Now(), rtt, min(c.account.Room(), maxGrowth-c.account.Held()))
	c.account.Take(growth)
	c.mu.Unlock()
	if pause > 0 {
		select {
		case <-time.After(pause):
		case <-c.Context().Done():
		}
	}
}

// releaseWindow returns the growth of an upload that has ended.
func (r *request) releaseWindow(w *uploadWindow) {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	r.c.account.Return(w.size - freeWindow)
}

// largestWindow returns the limit for the streams of a new connection. With one that the budget has
// room for, a single upload never has to pause.
func largestWindow(room int) int {
	n := lastWindow
	for n-freeWindow > room {
		n /= 2
	}
	return n
}
