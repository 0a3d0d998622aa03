package drain

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

func TestAFaultyHostKeepsItsClosedConnectionsListed(t *testing.T) {
	view := &state.View{Config: oneVIP(t), Scope: state.Scope{VIPs: []string{"v"}}}
	to := func(at netip.Addr, port uint16) flow {
		return flowOf(vip.Flow{VIP: netip.AddrPortFrom(at, 80), Client: netip.AddrPortFrom(netip.MustParseAddr("198.51.100.7"), port)})
	}
	at := vipstate.Addresses(view, "v")[0]
	closed, open, elsewhere := to(at, 1), to(at, 2), to(at.Next(), 3)
	moved := vip.State{Peers: map[string]vip.PeerState{"lb2": {Alive: true, Held: []string{"v"}}}}
	for name, c := range map[string]struct {
		fault vipstate.Fault
		guard vip.State
		want  []flow
	}{
		"after a fault":      {vipstate.ServesWorse, moved, []flow{closed, open}},
		"without a guard":    {vipstate.NoFault, vip.State{}, []flow{closed, open}},
		"after a switchover": {vipstate.NoFault, moved, []flow{open}},
		"on the active node": {vipstate.ServesWorse, vip.State{Held: map[string]vip.Holding{"v": {}}}, []flow{open}},
	} {
		d := New(Options{Fault: func(string) vipstate.Fault { return c.fault }})
		d.longLived.Set([]flow{closed, open, elsewhere})
		if got := d.keepListed([]flow{open}, view, c.guard); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestASeveredHostKeepsItsClosedConnectionsListed(t *testing.T) {
	view := &state.View{Config: oneVIP(t), Scope: state.Scope{VIPs: []string{"v"}}}
	closed := []flow{flowOf(vip.Flow{VIP: netip.AddrPortFrom(vipstate.Addresses(view, "v")[0], 80), Client: netip.MustParseAddrPort("198.51.100.7:1")})}
	d := New(Options{Severed: func(string) bool { return true }})
	d.longLived.Set(closed)
	if got := d.keepListed(nil, view, vip.State{}); !slices.Equal(got, closed) {
		t.Errorf("got %v, want %v", got, closed)
	}
}
