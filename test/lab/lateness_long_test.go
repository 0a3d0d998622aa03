//go:build e2e && long

package lab

import (
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
)

// A virtual machine whose host is overloaded pauses again and again. After each pause, heartbeats of its peers are waiting.
func TestAHostThatPausesRepeatedlyReportsItsLateness(t *testing.T) {
	s := newStage(t)
	s.whole()
	holder, nodes := s.holding(), s.fleet.Nodes()
	n := nodes[slices.IndexFunc(nodes, func(n *fleet.Node) bool { return n.Name != holder.Name })]
	for range 3 {
		s.must(n.Host.Signal(unix.SIGSTOP))
		time.Sleep(150 * time.Millisecond)
		s.must(n.Host.Signal(unix.SIGCONT))
		time.Sleep(100 * time.Millisecond)
	}
	s.wait("its guard to report the pauses", func(st *document.Status) bool {
		return slices.ContainsFunc(st.Nodes, func(m document.NodeStatus) bool {
			return m.Name == n.Name && m.Report != nil && m.Report.Guard.LatenessMs >= 90
		})
	})
}
