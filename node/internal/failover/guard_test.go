package failover

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

func TestTheGuardIsToldWhatTheViewSays(t *testing.T) {
	c, diags := config.Parse("t.hcl", []byte("vip \"public\" {\n  address = \"198.51.100.100/24\"\n}\nfrontend \"f\" {\n  vip     = \"public\"\n  tcp     = 80\n"+
		"  backend = \"b\"\n}\nbackend \"b\" {\n  server \"one\" { address = \"198.51.100.9:1\" }\n}\n"))
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	at := func(s string) netip.AddrPort { return netip.MustParseAddrPort(s) }
	view := &state.View{
		Index: 9, Cluster: state.Cluster{ID: "c1"}, Config: c, Keys: state.Keys{Heartbeat: [][]byte{make([]byte, 32)}},
		Nodes: []state.Node{
			{Name: "lb1", Advertise: at("198.51.100.1:7940"), Role: state.Balancer},
			{Name: "lb2", Advertise: at("198.51.100.2:7940"), Role: state.Balancer},
			{Name: "w", Advertise: at("198.51.100.3:7940"), Role: state.Witness},
		},
		Placements: map[string]state.Placement{"public": {VIP: "public", Node: "lb2", Epoch: state.Epoch{Generation: 1, Index: 7}, First: true}},
	}
	self := &config.Node{Name: "lb1", Advertise: netip.MustParseAddr("198.51.100.1"), Port: 7940, Interface: "eth1", Role: config.Balancer}
	got := setup(self, view, cluster.VoterSet{Names: []string{"lb1", "w"}, Index: 5})
	want := vip.Setup{
		Self: "lb1", ClusterID: "c1", Keys: view.Keys.Heartbeat, Listen: at("198.51.100.1:7941"), SelfVoter: true, VotersIndex: 5, Applied: 9,
		Peers: []vip.Peer{
			{Name: "lb2", Addr: at("198.51.100.2:7941")},
			{Name: "w", Addr: at("198.51.100.3:7941"), Voter: true, Witness: true},
		},
		VIPs:       []vip.VIP{{Name: "public", Addresses: []netip.Prefix{netip.MustParsePrefix("198.51.100.100/24")}, Interface: "eth1"}},
		Placements: []vip.Placement{{VIP: "public", Node: "lb2", Epoch: vip.Epoch{Generation: 1, Index: 7}, First: true}},
	}
	if d := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b }), cmp.Comparer(func(a, b netip.Prefix) bool { return a == b })); d != "" {
		t.Errorf("setup (-want +got):\n%s", d)
	}
	if err := got.Check(); err != nil {
		t.Errorf("the guard would refuse it: %v", err)
	}
}
