package failover

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

type lastSetupGuard struct {
	silentGuard
	last vip.Setup
}

func (g *lastSetupGuard) Update(s vip.Setup) error {
	g.last = s
	return nil
}

// Each step is the life of one agent, which gets one report of a guard.
func TestWithheldAddressOutlastsARestart(t *testing.T) {
	own, added := netip.MustParsePrefix("192.0.2.10/24"), netip.MustParsePrefix("192.0.2.11/24")
	withheld, found := []netip.Addr{added.Addr()}, map[string]vip.Interface{"v": {Name: "eth0"}}
	dir := t.TempDir()
	for _, step := range []struct {
		name  string
		guard vip.State
		want  []netip.Addr
	}{
		{name: "withheld", guard: vip.State{Connected: true, Interfaces: found, Withheld: withheld}, want: withheld},
		{name: "no guard", guard: vip.State{Interfaces: found}, want: withheld},
		{name: "a guard without a setup", guard: vip.State{Connected: true}, want: withheld},
		{name: "admitted", guard: vip.State{Connected: true, Interfaces: found}},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, g := newSickPair(), &lastSetupGuard{}
			p.view.Cluster.ID, p.guard = "founded", step.guard
			p.view.Config = &config.Config{VIPs: []*config.VIP{{Name: "v", Addresses: []netip.Prefix{own, added}}}}
			p.view.Placements["v"] = state.Placement{VIP: "v", Node: "lb1"}
			f := p.controller(g)
			f.Node.DataDir = dir
			f.Cluster.Voters().Set(cluster.VoterSet{Names: []string{"lb1"}})
			f.loadWithheld()
			for _, loop := range []func(context.Context){f.updateGuard, f.recordClaims} {
				go loop(t.Context())
				synctest.Wait()
			}
			_, err := os.Stat(f.withheldPath())
			if !slices.Equal(g.last.Withheld, step.want) || (err == nil) != (step.want != nil) {
				t.Errorf("%s: the setup has %v, and the file %v", step.name, g.last.Withheld, err)
			}
		})
	}
}
