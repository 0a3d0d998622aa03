package failover

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
)

func TestOnlyASickHostHasAFault(t *testing.T) {
	o := observation{units: func() map[string]fitness.Unit {
		both := fitness.Unit{VIPs: []string{"first", "second"}}
		all := map[string]fitness.Unit{"first": both, "second": both}
		for _, name := range []string{"gateway", "healthy", "shared", "refused", "remote", "suspected", "stopped", "banned", "dead", "local"} {
			all[name] = fitness.Unit{VIPs: []string{name}}
		}
		// Both nodes lack the servers of one VIP, and only lb1 lacks the application of the other.
		all["dead"] = fitness.Unit{VIPs: []string{"dead", "stopped"}}
		for _, name := range []string{"cut-off", "with-backup", "sibling"} {
			all[name] = fitness.Unit{VIPs: []string{"cut-off", "sibling", "with-backup"}}
		}
		return all
	}}
	o.Standings = fitness.Standings{"lb1": {}, "lb2": {}, "dead": {}}
	has := func(node string, c fitness.Condition, level int, vips ...string) {
		o.Standings[node].Add(fitness.Finding{Condition: c, Level: level, VIPs: vips})
	}
	has("dead", fitness.Down, 1)
	has("lb1", fitness.Drained, 1)
	has("lb1", fitness.Unreached, 1, "gateway", "shared")
	has("lb2", fitness.Unreached, 1, "shared")
	has("lb1", fitness.NoServer, 1, "stopped", "banned", "dead")
	has("lb2", fitness.NoServer, 1, "dead")
	has("lb1", fitness.RemoteUnreachable, fitness.LevelRefused, "local", "cut-off", "with-backup")
	o.Standings["lb1"].In[fitness.NoServer].Age = time.Minute
	o.Standings["lb2"].In[fitness.NoServer].Age = time.Hour
	o.own.servers.Failing = []string{"banned", "cut-off", "dead", "first", "suspected"}
	o.own.servers.Partial = &fitness.PartialReach{RemoteFailing: []string{"with-backup"}}
	has("lb1", fitness.ServersUnreachable, fitness.LevelSilent, "first", "suspected")
	has("lb1", fitness.ServersUnreachable, fitness.LevelRefused, "refused")
	has("lb1", fitness.RemoteUnreachable, fitness.LevelSilent, "remote")
	o.sick = []document.SickHost{
		{Node: "lb1", VIPs: []string{"first", "refused", "remote"}},
		{Node: "lb1", VIPs: []string{"local", "cut-off", "with-backup"}, RemoteOnly: true},
		{Node: "lb1", VIPs: []string{"suspected"}, Suspected: true},
	}
	for vip, want := range map[string]vipstate.Fault{
		"healthy": vipstate.NoFault, "shared": vipstate.NoFault, "gateway": vipstate.NoFault,
		"stopped": vipstate.NoFault, "suspected": vipstate.NoFault, "refused": vipstate.ServesWorse,
		"banned": vipstate.ServesWorse, "dead": vipstate.NoFault, "local": vipstate.NoFault,
		"remote": vipstate.RemoteSilent, "second": vipstate.RemoteSilent, "first": vipstate.ServersSilent,
		"cut-off": vipstate.ServersSilent, "with-backup": vipstate.RemoteSilent, "sibling": vipstate.NoFault,
	} {
		if got, peer := o.fault("lb1", vip), o.fault("lb2", vip); got != want || peer != vipstate.NoFault {
			t.Errorf("%s: got %v and %v for the peer, want %v and none", vip, got, peer, want)
		}
	}
	has("lb2", fitness.Down, 1)
	if got := o.fault("lb1", "refused"); got != vipstate.ServesWorse {
		t.Errorf("got %v for a sick host that hears no heartbeats", got)
	}
	if got := (observation{}).fault("lb1", "first"); got != vipstate.NoFault {
		t.Errorf("got %v before the first observation", got)
	}
}

// The remote server refuses lb1, as after a ban. The VIP has a second site.
func TestABannedHostHasAFaultUnlessOtherServersMayWork(t *testing.T) {
	for second, want := range map[string]vipstate.Fault{
		`files { root = "/srv" }`:                           vipstate.ServesWorse,
		"servers = \"127.0.0.1:80\"\ncheck \"tcp\" {}":      vipstate.NoFault,
		"servers = \"198.51.100.22:80\"\ncheck \"none\" {}": vipstate.NoFault,
	} {
		c, found := config.Parse("edge.hcl", []byte(`vip "v" { address = "198.51.100.100/24" }
site "http://a.test" {
  servers = "198.51.100.21:80"
  check "tcp" {}
}
site "http://b.test" {
`+second+"\n}\n"))
		if c == nil {
			t.Fatal(found)
		}
		o := observation{units: func() map[string]fitness.Unit { return map[string]fitness.Unit{"v": {VIPs: []string{"v"}}} }}
		o.View, o.Standings = &state.View{Config: c}, fitness.Standings{"lb1": {}, "lb2": {}}
		o.Standings["lb1"].Add(fitness.Finding{Condition: fitness.RemoteUnreachable, Level: fitness.LevelRefused, VIPs: []string{"v"}})
		o.sick = []document.SickHost{{Node: "lb1", VIPs: []string{"v"}, RemoteOnly: true}}
		if got := o.fault("lb1", "v"); got != want {
			t.Errorf("beside %q: got %v, want %v", second, got, want)
		}
	}
}
