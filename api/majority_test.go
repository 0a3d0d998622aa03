package api

import (
	"fmt"
	"testing"
)

// Routers ignore the route of a node without a majority while another node has one.
func TestAFallbackRouteIsNoSecondHolder(t *testing.T) {
	node := func(name string, alone bool) NodeStatus {
		return NodeStatus{Name: name, Report: &NodeReport{VIPs: []HeldVIP{{Name: "public", Epoch: "1.4", WithoutMajority: alone}}}}
	}
	for _, c := range []struct {
		bgp, bothAlone bool
		want           string
	}{{true, false, "[lb2]"}, {true, true, "[lb1 lb2]"}, {false, false, "[lb1 lb2]"}} {
		s := Status{Nodes: []NodeStatus{node("lb1", true), node("lb2", c.bothAlone)}}
		if got, _ := s.holdersOf(&VIPStatus{Name: "public", Epoch: "1.4", BGP: c.bgp}); fmt.Sprint(got) != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
