package status

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

// A node whose disk has failed takes no changes from the leader. Its firewall is not the reason.
func TestAFailedDiskIsNoClosedPort(t *testing.T) {
	for why, wantPort := range map[string]bool{"": true, "no space left on device": false} {
		s := &summary{Status: document.Status{Verdict: document.OK, Nodes: []document.NodeStatus{{Name: "lb1", Report: &document.NodeReport{Disk: document.DiskReport{OK: why == "", Error: why}}}}}}
		if why != "" {
			s.Nodes[0].Report.Alarms = []document.Alarm{{Code: "disk_failed"}}
		}
		s.AsOf.Node, s.AsOf.Leader = "lb1", "lb2"
		s.judgeQuorum()
		if len(s.Alarms) != 1 || strings.HasPrefix(s.Alarms[0].Hint, "open ") != wantPort {
			t.Errorf("disk %q: %+v", why, s.Alarms)
		}
	}
}
