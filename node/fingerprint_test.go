package node

import (
	"testing"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/vip"
)

func TestTheFingerprintFollowsLeaderHoldersAndGossip(t *testing.T) {
	guard := &stillGuard{}
	n := &Node{cluster: &cluster.Cluster{}, guard: guard, plane: planeWith(accepting{})}
	member := func(m cluster.Member) func() { return func() { n.cluster.Members().Set([]cluster.Member{m}) } }
	report := func(s vip.State) func() { return func() { guard.state.Set(s) } }
	seen := map[uint64]bool{n.fingerprint(): true}
	for i, change := range []func(){
		func() { n.cluster.Leadership().Set(cluster.Leadership{Leader: "lb1"}) },
		member(cluster.Member{Name: "lb3"}),
		member(cluster.Member{Name: "lb2"}),
		member(cluster.Member{Name: "lb2", Alive: true}),
		member(cluster.Member{Name: "lb2", Meta: []byte("{}")}),
		report(vip.State{Fit: true}),
		report(vip.State{Held: map[string]vip.Holding{"a": {}, "b": {}, "c": {}}}),
		report(vip.State{Peers: map[string]vip.PeerState{"lb2": {Held: []string{"a"}}}}),
	} {
		change()
		sum := n.fingerprint()
		if seen[sum] || n.fingerprint() != sum {
			t.Errorf("after change %d the fingerprint is an earlier one, or not stable", i)
		}
		seen[sum] = true
	}
}
