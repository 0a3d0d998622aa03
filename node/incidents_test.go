package node

import (
	"testing"

	"github.com/skeinlb/skein/api/document"
)

func TestANodeGainsClientsWithAVIPOrAShare(t *testing.T) {
	status := func(lb2Alive bool, vips ...document.VIPStatus) *document.Status {
		nodes := []document.NodeStatus{{Name: "lb1", Alive: true}, {Name: "lb2", Alive: lb2Alive}}
		return &document.Status{AsOf: document.AsOf{Node: "lb1"}, Nodes: nodes, VIPs: vips}
	}
	on := func(node string) document.VIPStatus { return document.VIPStatus{Name: "public", Holder: node} }
	spread := func(percent float64) document.VIPStatus {
		return document.VIPStatus{Name: "public", Holder: "lb1", Shares: []document.Share{{Node: "lb1", Percent: percent}}}
	}
	for name, c := range map[string]struct {
		before, after *document.Status
		want          bool
	}{
		"a failover":                {status(true, on("lb2")), status(false, on("lb1")), true},
		"a move away":               {status(true, on("lb1")), status(true, on("lb2")), false},
		"the standby dies":          {status(true, on("lb1")), status(false, on("lb1")), false},
		"a larger share":            {status(true, spread(50)), status(false, spread(100)), true},
		"a node dies, without VIPs": {status(true), status(false), true},
	} {
		if got := gainsClients(c.before, c.after); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
