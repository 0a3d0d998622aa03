package status

import (
	"slices"
	"testing"

	"github.com/skeinlb/skein/api/document"
)

// An address that one node has is served; one that no node has is named, unless a node that cannot
// be asked may have it.
func TestAbsentIsWhatNoNodeHas(t *testing.T) {
	shop, mail := document.AbsentListener{Frontend: "shop", Address: "192.0.2.1:80"}, document.AbsentListener{Frontend: "mail", Address: "192.0.2.2:25"}
	node := func(absent ...document.AbsentListener) document.NodeStatus {
		return document.NodeStatus{Alive: true, Report: &document.NodeReport{Frontends: []document.FrontendReport{{Name: "shop"}, {Name: "mail"}}, Absent: absent}}
	}
	witness := document.NodeStatus{Alive: true, Report: &document.NodeReport{}}
	dead, unreachable := document.NodeStatus{}, document.NodeStatus{Alive: true}
	for _, c := range []struct {
		name  string
		nodes []document.NodeStatus
		want  []document.AbsentListener
	}{
		{"on one of two", []document.NodeStatus{node(shop, mail), node(mail)}, []document.AbsentListener{mail}},
		{"a witness serves nothing", []document.NodeStatus{witness, node(shop)}, []document.AbsentListener{shop}},
		{"a dead node serves nothing", []document.NodeStatus{node(shop), dead}, []document.AbsentListener{shop}},
		{"a node that cannot be asked", []document.NodeStatus{node(shop), unreachable}, nil},
		{"none lacks it", []document.NodeStatus{node(), node(shop)}, nil},
	} {
		s := summary{Status: document.Status{Verdict: document.OK, Nodes: c.nodes}}
		if got := s.Absent(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
		s.judgeAbsent()
		if degraded := s.verdict() == document.Degraded; degraded != (len(c.want) > 0) || len(s.Alarms) != len(c.want) {
			t.Errorf("%s: %v, %+v", c.name, s.verdict(), s.Alarms)
		}
	}
}
