package failover

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

func TestAVIPAsSourceAndAWrongTTLAreAlarms(t *testing.T) {
	own, address := netip.MustParseAddr("192.0.2.1"), netip.MustParsePrefix("192.0.2.10/24")
	var views watch.Value[*state.View]
	views.Set(&state.View{Config: &config.Config{VIPs: []*config.VIP{{Name: "public", Addresses: []netip.Prefix{address}}}}})
	f := New(Options{
		Node: &config.Node{Advertise: own}, Views: &views, Cluster: &cluster.Cluster{}, Guard: &silentGuard{},
		Addresses:  func() []netip.Addr { return []netip.Addr{own} },
		SourceVIPs: func(vips []netip.Addr) []netip.Addr { return vips },
	})
	once, cancel := context.WithCancel(t.Context())
	cancel()
	f.watchAddresses(once)

	var alarms fact.Set
	guard := vip.State{Routers: map[string]vip.Router{"public": {BadTTL: "a TTL of 64"}, "other": {}}}
	f.vipAlarms(&alarms, views.Get(), guard)
	vrrpAuthAlarms(&alarms, guard)
	if len(alarms) != 2 || !strings.Contains(alarms[0].What, "from the VIP 192.0.2.10") || !strings.Contains(alarms[1].What, "TTL of 64") {
		t.Errorf("got %+v", alarms)
	}
}
