package node

import (
	"sync"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/logline"
)

// stuckAfter is how long a write of the log may take until it counts as one that hangs.
const stuckAfter = 2 * time.Second

// reportLog is how this process's own log fares, nil where nobody has said how to find out.
func (n *Node) reportLog() *api.LogReport {
	if n.ownLog == nil {
		return nil
	}
	s := n.ownLog()
	return &api.LogReport{Dropped: s.Dropped, Problem: logProblem(s)}
}

// logProblem is why a log is not written, "" when it is.
func logProblem(s logline.State) string {
	switch {
	case s.Problem != "":
		return s.Problem
	case s.Stuck > stuckAfter:
		return "no program has read it for " + s.Stuck.Round(time.Second).String()
	}
	return ""
}

// droppedFor is for how long lines that the access log has dropped are worth an alarm.
const droppedFor = time.Minute

// dropped is when a count of dropped lines was last seen to grow. Its zero value is ready, and any goroutine may use it.
type dropped struct {
	mu sync.Mutex
	// mu guards the following.
	count uint64
	at    time.Time
}

// lately notes the count of now, and reports whether it has grown within droppedFor.
func (d *dropped) lately(count uint64, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if count > d.count {
		d.count, d.at = count, now
	}
	return d.count > 0 && now.Sub(d.at) < droppedFor
}
