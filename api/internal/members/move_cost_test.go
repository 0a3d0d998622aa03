package members_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/api/apitest"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/kit"
)

// A move polls the reports, and a whole one has every server.
func TestAMoveNeedsNoWholeReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := apitest.New(t, "lb1", "lb2")
		cluster.Must(t, kit.SetConfig(t, cluster, `vip "public" { address = "192.0.2.10/24" }`))
		cluster.Place(t, "public", "lb2")
		o := cluster.Nodes["lb1"].Options()
		report := o.Report
		var whole atomic.Int32
		o.Report = func() document.NodeReport { whole.Add(1); return report() }
		o.ReportOn = func(document.Selection) document.NodeReport { return report() }
		o.Raft = func() document.RaftReport { return report().Raft }
		_, got := kit.Call(api.New(o), "POST /v1/vips/public/move", `{"node":"lb1"}`)
		if !strings.Contains(strings.ReplaceAll(got, " ", ""), `"to":"lb1"`) || whole.Load() > 0 {
			t.Errorf("got %s after %d whole reports, want a move after none", got, whole.Load())
		}
	})
}
