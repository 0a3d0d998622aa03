package failover

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// lossyOverTime lets three nodes exchange 50 heartbeats a second for an hour, and returns each set
// of lossy nodes in turn. chance gives the loss of a heartbeat.
func lossyOverTime(chance func(second, from, to int) float64) (sets []string) {
	nodes := []state.Node{{Name: "a"}, {Name: "b"}, {Name: "c"}}
	random := rand.New(rand.NewPCG(1, 2))
	meters, reports := [3]lossMeter{{}, {}, {}}, map[string]lossReport{}
	var links [3][3]vip.PeerLink
	var lossy map[string]bool
	for second := range 3600 {
		for to, n := range nodes {
			guard := vip.State{Peers: map[string]vip.PeerState{}}
			for from, peer := range nodes {
				if from == to {
					continue
				}
				l := &links[to][from]
				for range 50 {
					if random.Float64() < chance(second, from, to) {
						l.Lost++
					} else {
						l.Received++
					}
				}
				guard.Peers[peer.Name] = vip.PeerState{Links: []vip.PeerLink{*l}}
			}
			reports[n.Name] = reports[n.Name].next(nodes, meters[to].measure(time.Unix(int64(second), 0), guard))
		}
		lossy = lossyNodes(lossByNode(nodes, reports), lossy)
		sets = append(sets, strings.Join(slices.Sorted(maps.Keys(lossy)), ""))
	}
	return slices.Compact(sets)
}

func TestLossIsAttributedToTheNodeWithTheBadCableWithoutFlapping(t *testing.T) {
	where := func(p float64, lossy func(second, from, to int) bool) func(int, int, int) float64 {
		return func(second, from, to int) float64 {
			if lossy(second, from, to) {
				return p
			}
			return 0
		}
	}
	all := func(_, _, _ int) bool { return true }
	for name, c := range map[string]struct {
		chance func(int, int, int) float64
		want   string
	}{
		"for ten minutes":  {where(0.1, func(s, from, to int) bool { return s < 600 && (from == 1 || to == 1) }), `["" "b" ""]`},
		"what it sends":    {where(0.1, func(_, from, _ int) bool { return from == 2 }), `["" "c"]`},
		"what it receives": {where(0.1, func(_, _, to int) bool { return to == 0 }), `["" "a"]`},
		"at the threshold": {where(0.02, func(_, from, to int) bool { return from == 1 || to == 1 }), `["" "b"]`},
		"between two":      {where(0.1, func(_, from, to int) bool { return from+to == 1 }), `[""]`},
		"all, much":        {where(0.1, all), `[""]`},
		"all, little":      {where(0.01, all), `[""]`},
		"all, from now on": {where(0.02, func(s, _, _ int) bool { return s%300 > 100 }), `[""]`},
	} {
		if got := fmt.Sprintf("%q", lossyOverTime(c.chance)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func routedView(holder string) *state.View {
	v4, v6 := netip.MustParsePrefix("198.19.0.1/32"), netip.MustParsePrefix("2001:2::1/128")
	return &state.View{
		Scope: state.Scope{VIPs: []string{"arp", "both", "four"}},
		Config: &config.Config{VIPs: []*config.VIP{
			{Name: "four", BGP: true, Addresses: []netip.Prefix{v4}}, {Name: "both", BGP: true, Addresses: []netip.Prefix{v4, v6}}, {Name: "arp"},
		}},
		Placements: map[string]state.Placement{"four": {Node: holder}},
	}
}

func TestRankFollowsFromAReportOrFromHeartbeats(t *testing.T) {
	v := routedView("lb1")
	route := reportFacts(fact.Set{{Kind: fact.RouteMissing}}, v.Scope.VIPs)
	stale := &RankReport{Routers: vipstate.Routers{IPv4: true, IPv6: true}, Sources: 2, Stale: []byte{1}, Of: checksum(v.Scope.VIPs)}
	for name, c := range map[string]struct {
		report *RankReport
		unable []string
		want   string
	}{
		"no session":   {&RankReport{}, nil, "no_router:1[both four]"},
		"no IPv6":      {&RankReport{Routers: vipstate.Routers{IPv4: true, Down6: 1}}, nil, "family_missing:1[both]"},
		"one of IPv6":  {&RankReport{Routers: vipstate.Routers{IPv4: true, IPv6: true, Down6: 1}}, nil, "router_missing:1[both]"},
		"two sources":  {stale, nil, "source_fails:2[arp]"},
		"a route":      {&RankReport{Routers: stale.Routers, Found: route}, nil, "route_missing:1[arp both four]"},
		"older":        {nil, nil, ""},
		"older, alone": {nil, []string{"arp", "four"}, "no_router:1[four]"},
	} {
		meta := Summary{Rank: c.report}.Encode()
		s := gossipedStanding(meta, v.Scope.VIPs)
		if c.unable != nil {
			s.Add(fitness.Finding{Condition: fitness.Unable, VIPs: c.unable})
		}
		ReadSummary(meta).Rank.addTo(s, v, false)
		var got []string
		for _, f := range s.Without(fitness.Unable).Against(v.Scope.VIPs...) {
			got = append(got, fmt.Sprintf("%v:%d%v", f.Condition, f.Level, f.VIPs))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestAnOlderNodeIsNoBetterInWhatItCannotReport(t *testing.T) {
	current := Summary{Rank: &RankReport{Found: reportFacts(nil, nil)}}.Encode()
	for gossip, want := range map[string][2]bool{`{}`: {true, true}, `{"rank":{}}`: {false, true}, string(current): {}} {
		s := gossipedStanding([]byte(gossip), nil)
		if got := [2]bool{s.In[fitness.PortClosed].Doubtful, s.In[fitness.Of(fact.RouteMissing)].Doubtful}; got != want {
			t.Errorf("%s: ports and routes are doubtful: %v, want %v", gossip, got, want)
		}
	}
}

func TestALinkIsFullIfHeartbeatsWithEveryPeerWait(t *testing.T) {
	for queued, want := range map[[2]uint64]bool{{500, 400}: true, {500, 0}: false, {3, 5}: false} {
		meter := lossMeter{}
		for i, peer := range []string{"a", "b"} {
			meter[linkID{peer, 0}] = []linkSample{{}, {received: 1000, lost: 50, queued: queued[i]}}
		}
		if got := meter.queueIsFull(); got != want {
			t.Errorf("%v of 1000 have waited: got %v", queued, got)
		}
	}
}

func TestANodeWithoutARouterKeepsWhatItHasAndTakesNothing(t *testing.T) {
	check := func(holder string, yielded []string, want ...string) {
		t.Helper()
		if got := unroutedVIPs("lb1", routedView(holder), vip.State{}, vipstate.Routers{}, yielded); !slices.Equal(got, want) {
			t.Errorf("on %s, yielded %v: got %v, want %v", holder, yielded, got, want)
		}
	}
	check("lb1", nil, "both")
	check("lb1", []string{"four"}, "four", "both")
	check("lb2", nil, "four", "both")
}

// Two nodes without a router passed a VIP back and forth: each was able while it was the other's.
func TestPlacementDoesNotMakeANodeWithoutARouterAble(t *testing.T) {
	var yielded []string
	standings := fitness.Standings{"lb1": {}}
	new(RankReport).addTo(standings["lb1"], routedView("lb2"), false)
	for _, holder := range []string{"lb2", "lb1"} {
		yielded = observation{Placer: state.Placer{View: routedView(holder), Standings: standings}}.yieldedVIPs("lb1", yielded)
		if got := unroutedVIPs("lb1", routedView(holder), vip.State{}, vipstate.Routers{}, yielded); !slices.Contains(got, "four") {
			t.Errorf("the node is able while the VIP is on %s", holder)
		}
	}
}
