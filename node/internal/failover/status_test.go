package failover

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/vip"
)

// A link that fails while another one works is what an operator must hear of before the other one fails too; and nothing is said of
// what follows from something that is said already.
func TestLinkAlarms(t *testing.T) {
	up, down, never := vip.PeerLink{Addr: "10.0.0.2:7941", Up: true}, vip.PeerLink{Addr: "10.0.1.2:7941", Age: 12400 * time.Millisecond},
		vip.PeerLink{Addr: "10.0.2.2:7941", Age: -1}
	for _, c := range []struct {
		name  string
		state vip.State
		want  []string
	}{
		{"all is well", vip.State{Connected: true, Links: make([]vip.Link, 2), Peers: map[string]vip.PeerState{"lb2": {Alive: true, Links: []vip.PeerLink{up, up}}}}, nil},
		{"links are silent", vip.State{Connected: true, Links: make([]vip.Link, 3), Peers: map[string]vip.PeerState{"lb2": {Alive: true, Links: []vip.PeerLink{up, down, never}}}},
			[]string{
				"heartbeats of lb2 do not arrive over link 2 (10.0.1.2:7941): none for 12s; another link works",
				"heartbeats of lb2 do not arrive over link 3 (10.0.2.2:7941): none received so far; another link works",
			}},
		{"the node is dead", vip.State{Connected: true, Links: make([]vip.Link, 2), Peers: map[string]vip.PeerState{"lb2": {Links: []vip.PeerLink{down, down}}}}, nil},
		{"our own end is broken", vip.State{Connected: true, Links: []vip.Link{{}, {Addr: "10.0.1.1:7941", Problem: "10.0.1.1 is not an address of this host"}},
			Peers: map[string]vip.PeerState{"lb2": {Alive: true, Links: []vip.PeerLink{up, down}}}},
			[]string{"heartbeats cannot be sent from 10.0.1.1:7941: 10.0.1.1 is not an address of this host"}},
		{"an interface is down", vip.State{Connected: true, Unable: map[string]string{"public": "interface eth1 has no carrier"}},
			[]string{"this node failed to bring up vip public: interface eth1 has no carrier"}},
		{"versions apart", vip.State{Connected: true, Reads: vip.OwnFormats(), Peers: map[string]vip.PeerState{"lb2": {NotUnderstood: "that one is too old"}, "lb3": {Alive: true}}},
			[]string{"cannot decode the heartbeats of lb2, so it is considered down: that one is too old"}},
		{"the guard was never restarted", vip.State{Connected: true, Reads: vip.Formats{Oldest: 1, Newest: 1}},
			[]string{fmt.Sprintf("the guard of this node is older than its agent: it reads heartbeats in format 1, a new guard reads %v", vip.OwnFormats())}},
		{"a guard of the previous release", vip.State{Connected: true, Version: "0.9.0"},
			[]string{"the guard of this node still runs 0.9.0, so failovers lack the fixes of newer releases"}},
		{"another build of this release", vip.State{Connected: true, Version: "0.10.0"}, nil},
		{"a newer guard after a downgrade", vip.State{Connected: true, Version: "0.10.1"}, nil},
		{"an older guard", vip.State{Connected: true, Unknown: "colour"},
			[]string{`the guard of this node is older than its agent and does not know "colour", which has no effect`}},
		{"a guard that does not take it", vip.State{Connected: true, Problem: "the node has no name"}, []string{"the guard rejected new settings and keeps the previous ones: the node has no name"}},
		{"the guard does not say what it reads", vip.State{Connected: true}, nil},
		{"a vip is left out", vip.State{Connected: true, Unable: map[string]string{"public": vip.LeftOut}}, nil},
		{"there is no guard", vip.State{Unable: map[string]string{"public": "interface eth1 has no carrier"}}, nil},
		{"our own firewall", vip.State{Connected: true, Links: []vip.Link{{Addr: "10.0.2.1:7941", Problem: "heartbeats cannot be sent from 10.0.2.1: operation not permitted"}}},
			[]string{"heartbeats cannot be sent from 10.0.2.1:7941: heartbeats cannot be sent from 10.0.2.1: operation not permitted"}},
	} {
		n := New(Options{Node: &config.Node{Name: "lb1", Role: config.Balancer}, Cluster: &cluster.Cluster{}, Version: "0.10.0+2"})
		n.Addresses = func() []netip.Addr { return []netip.Addr{netip.MustParseAddr("10.0.2.1")} }
		var got []string
		for _, a := range n.linkAlarms(c.state) {
			got = append(got, a.What)
			if a.Hint == "" {
				t.Errorf("%s: %q has no hint", c.name, a.What)
			}
			if named := strings.Contains(a.Hint, "firewall"); named != strings.HasSuffix(a.What, "not permitted") {
				t.Errorf("%s: %q has the hint %q", c.name, a.What, a.Hint)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", c.name, got, c.want)
		}
	}
}
