package status

import (
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fact"
)

func TestAnIncidentIsAnOutageIfNearlyAllRequestsFailOnTheActiveNode(t *testing.T) {
	for _, c := range []struct {
		holder, subject string
		percent         int
		want            fact.Impact
	}{
		{"lb1", "web shop", 90, fact.Outage},
		{"lb1", "web shop", 89, fact.ClientsSuffer},
		{"lb1", "web blog", 100, fact.ClientsSuffer},
		{"lb1", "other shop", 100, fact.ClientsSuffer},
		{"lb2", "web shop", 100, fact.ClientsSuffer},
	} {
		var s summary
		failing := &document.NodeReport{Failing: []document.FailingSite{{Frontend: "web", Where: "shop", Percent: c.percent}}}
		s.Nodes = []document.NodeStatus{{Name: "lb1", Alive: true, Report: failing}, {Name: "lb2", Alive: true}}
		s.VIPs = []document.VIPStatus{{Name: "public", Holder: c.holder, Frontends: []string{"web", "other"}}}
		if got := s.impactOf(document.Alarm{Code: fact.ClientsFail.Code, Node: "lb1", Subject: c.subject}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
