package drain

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// ringState is the guard's state on lb2. Each word is NODE=FACT, about the VIP "v".
func ringState(words string) vip.State {
	guard := vip.State{Interfaces: map[string]vip.Interface{"v": {Name: "eth0"}}, Peers: map[string]vip.PeerState{}}
	has := func(node, fact string) []string {
		if strings.Contains(words, node+"="+fact) {
			return []string{"v"}
		}
		return nil
	}
	if has("lb2", "held") != nil {
		guard.Held = map[string]vip.Holding{"v": {}}
	}
	if has("lb2", "parked") != nil {
		guard.Parked = map[string]vip.Parking{"v": {}}
	}
	for _, n := range []string{"lb1", "lb3", "lb4"} {
		p := vip.PeerState{
			AgentAlive: has(n, "gone") == nil,
			Held:       has(n, "held"), Parked: has(n, "parked"), Awaited: has(n, "awaited"), Abandoned: has(n, "abandoned"),
		}
		if has(n, "nomac") == nil {
			p.MACs = map[string]string{"v": "02:00:00:00:00:0" + n[2:]}
		}
		guard.Peers[n] = p
	}
	return guard
}

func TestEachNodeForwardsToTheOneBeforeItThatHasConnections(t *testing.T) {
	for _, c := range []struct{ placed, state, want string }{
		{"lb2", "lb2=held", ""},
		{"lb1", "lb1=held", "lb1 of 1"},
		{"lb2", "lb1=held", "lb1 of 1"},
		{"lb2", "lb2=held lb1=parked", "lb1 of 1"},
		{"lb2", "lb2=held lb1=parked lb1=gone", "lb1 of 1"},
		{"lb2", "lb2=held lb1=held lb1=gone", ""},
		{"lb1", "lb2=held lb1=awaited lb1=gone", "lb1 of 1"},
		{"lb2", "lb2=held lb1=parked lb1=abandoned", ""},
		{"lb2", "lb2=held lb1=parked lb1=nomac", ""},
		{"lb3", "lb2=parked", ""},
		{"lb3", "lb2=parked lb3=held", "lb3 of 1"},
		{"lb3", "lb2=parked lb1=parked lb3=held", "lb1 of 2"},
		{"lb1", "lb2=parked lb1=held lb3=parked", "lb1 of 2"},
		{"lb2", "lb2=held lb3=parked lb4=parked", "lb4 of 2"},
	} {
		v := &state.View{Config: oneVIP(t), Placements: map[string]state.Placement{"v": {VIP: "v", Node: c.placed}}}
		got := ""
		for _, h := range New(Options{Node: "lb2"}).forwardings(v, ringState(c.state)) {
			got += fmt.Sprintf("lb%d of %d", h.To[5], h.Hops)
		}
		if got != c.want {
			t.Errorf("on %s with %q: lb2 forwards to %q, want %q", c.placed, c.state, got, c.want)
		}
	}
}

func TestHooksEndTheConnectionsOfOtherDaemonsInAFailover(t *testing.T) {
	held := []config.HookEvent{config.HookHeld}
	for name, c := range map[string]struct {
		hook    config.Hook
		written *time.Duration
		drain   time.Duration
		want    bool
	}{
		"a hook":             {hook: config.Hook{On: held}, want: true},
		"for states":         {hook: config.Hook{Active: []string{"/promote"}}, want: true},
		"only for a fault":   {hook: config.Hook{Fault: []string{"/mail"}}},
		"of another VIP":     {hook: config.Hook{On: held, VIPs: []string{"w"}}},
		"for other events":   {hook: config.Hook{On: []config.HookEvent{config.HookUnfit}}},
		"with written grace": {hook: config.Hook{On: held}, written: new(3 * time.Second)},
		"in a switchover":    {hook: config.Hook{On: held}, drain: time.Minute},
	} {
		v := &state.View{Config: oneVIP(t), Placements: map[string]state.Placement{"v": {VIP: "v", Node: "lb2", Drain: c.drain}}}
		v.Config.ConnectionGrace = c.written
		d := New(Options{Node: "lb2", Hooks: func() []*config.Hook { return []*config.Hook{&c.hook} }})
		if got := d.forwardings(v, ringState("lb1=held"))[0].OnlyFrontends; got != c.want {
			t.Errorf("%s: only frontends %v, want %v", name, got, c.want)
		}
	}
}
