package node

import (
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
