package status

import (
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
)

// A firewall on the standby lets an idle connection of the API pass, and none of Raft.
func TestTheLeaderReportsAStandbyThatGetsNoChanges(t *testing.T) {
	for _, receives := range []bool{true, false} {
		s := summary{Status: document.Status{AsOf: document.AsOf{Node: "lb1", Leader: "lb1", Quorum: true}}}
		report := &document.NodeReport{Raft: document.RaftReport{Quorum: receives}, Disk: document.DiskReport{OK: true}}
		s.Nodes = []document.NodeStatus{{Name: "lb1", Leader: true}, {Name: "lb2", Report: report}}
		s.judgeQuorum()
		if found := len(s.Findings) == 1 && s.Findings[0].Code == fact.LeaderNotReachable.Code; found == receives {
			t.Errorf("it receives changes: %v, and the findings are %+v", receives, s.Findings)
		}
	}
}
