package failover

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/vip"
)

func TestLossIsNamedOnceByItsNodeOrElseByLink(t *testing.T) {
	guard := vip.State{Peers: map[string]vip.PeerState{"lb2": {Links: []vip.PeerLink{{Addr: "a"}, {Addr: "b"}}}}}
	links := map[linkID]float64{{"lb2", 0}: 0.5, {"lb2", 1}: 10}
	for lossy, want := range map[string]string{"lb1": "[packet_loss ]", "lb2": "[]", "lb3": "[heartbeat_loss lb2 b]"} {
		var got []string
		causes := map[string]fact.Set{lossy: {{Kind: fact.PacketLoss}}}
		for _, a := range lossAlarms("lb1", guard, lossFindings{links, map[string]int{lossy: 10}}) {
			if !a.Hidden("lb1", func(node string) fact.Set { return causes[node] }) {
				got = append(got, a.Code, a.Subject)
			}
		}
		if fmt.Sprint(got) != want {
			t.Errorf("when %s is lossy: got %v, want %s", lossy, got, want)
		}
	}
}

// The new agent of an upgrade gossiped an empty report first, so its VIPs moved.
func TestFirstReportHasTheSessionsThatStand(t *testing.T) {
	var routers watch.Value[vipstate.Routers]
	routers.Set(vipstate.Routers{IPv4: true})
	if got := New(Options{Routers: &routers}).OwnRank().Routers; !got.IPv4 {
		t.Errorf("got %+v, want the session for IPv4", got)
	}
}
