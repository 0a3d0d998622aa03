package failover

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// sickPair is a pair without heartbeats, as its active node lb1 sees it, which has lost its routes.
type sickPair struct {
	observer
	now       time.Time
	view      *state.View
	guard     vip.State
	own, peer Summary
}

func newSickPair() *sickPair {
	vips := []string{"v"}
	return &sickPair{
		now: time.Unix(1e9, 0),
		view: &state.View{
			Nodes: []state.Node{{Name: "lb1", Role: state.Balancer}, {Name: "lb2", Role: state.Balancer}},
			Scope: state.Scope{VIPs: vips}, Revision: state.ConfigRevision{Number: 2},
			Placements: map[string]state.Placement{"v": {VIP: "v", Node: "lb1", Epoch: state.Epoch{Index: 1}, Successors: []string{"lb2", "lb1"}}},
		},
		guard: vip.State{
			Connected: true, Fit: true, WithoutMajority: &vip.Standing{Apart: true, Reaches: true},
			Held: map[string]vip.Holding{"v": {Alone: true}}, Peers: map[string]vip.PeerState{"lb2": {Age: time.Minute}},
		},
		own:  Summary{Runs: 2, servers: fitness.ServerReach{Failing: vips, NoRoute: vips, Known: true}},
		peer: Summary{Runs: 2, servers: fitness.ServerReach{Known: true}, fromHello: true, takesAlone: vips},
	}
}

// yieldsAfter observes whenever that is due within d, and reports whether the VIP is then given up.
func (p *sickPair) yieldsAfter(d time.Duration) bool {
	for end := p.now.Add(d); ; {
		o := p.observe(p.now, "lb1", p.view, p.guard, map[string]Summary{"lb1": p.own, "lb2": p.peer})
		if o.due.IsZero() || o.due.After(end) {
			p.now = end
			return o.handedOver["v"] != ""
		}
		p.now = o.due
	}
}

func TestHandoverNeedsABetterNodeThatWillTakeOver(t *testing.T) {
	for name, change := range map[string]func(*sickPair){
		"the same fault":      func(p *sickPair) { p.peer.servers = p.own.servers },
		"no checks yet":       func(p *sickPair) { p.peer.servers.Known = false },
		"an older revision":   func(p *sickPair) { p.peer.Runs = 1 },
		"a failed host check": func(p *sickPair) { p.peer.HostUnfit = true },
		"a blocked port":      func(p *sickPair) { p.peer.Blocked = []string{"v"} },
		"stopping":            func(p *sickPair) { p.peer.Stopping = true },
		"it needs a quorum":   func(p *sickPair) { p.peer.takesAlone = nil },
		"an older guard": func(p *sickPair) {
			p.peer = Summary{Runs: 2}
			p.guard.Peers["lb2"] = vip.PeerState{Alive: true, AgentAlive: true, Fit: true}
		},
	} {
		p := newSickPair()
		change(p)
		if p.yieldsAfter(3 * time.Second) {
			t.Errorf("%s: the VIP is given up", name)
		}
	}
}

func TestHandoverThatNoNodeTakesUpIsUndoneAndRests(t *testing.T) {
	p := newSickPair()
	for i, step := range []struct {
		seconds time.Duration
		want    bool
	}{{1, false}, {2, true}, {3, false}, {55, false}, {5, true}} {
		if got := p.yieldsAfter(step.seconds * time.Second); got != step.want {
			t.Fatalf("step %d: got %v", i, got)
		}
	}
	p.guard.Held, p.guard.Peers["lb2"] = nil, vip.PeerState{Age: time.Minute, HeldAlone: []string{"v"}}
	p.view.Revision.Number, p.view.Index, p.own.Runs = 3, 9, 3
	if !p.yieldsAfter(time.Hour) || !isSick(p.sick, "lb1") {
		t.Errorf("a reload on the sick host has ended the handover or its alarm: %+v", p.sick)
	}
	p.own.servers = p.peer.servers
	if p.yieldsAfter(0) || p.sick != nil {
		t.Errorf("the repair has not ended the handover or its alarm: %+v", p.sick)
	}
}

func TestLargestHealthReportFitsAHello(t *testing.T) {
	p := newSickPair()
	var vips []string
	for i := range vip.MaxVIPs {
		vips = append(vips, fmt.Sprintf("v%03d", i))
	}
	p.view.Scope.VIPs, p.guard.Segments = vips, slices.Grow(p.guard.Segments, 1)[:1]
	p.guard.Segments[0].Heard = 1
	p.guard.Unable = map[string]string{vips[0]: "its interface is down"}
	p.view.Config = &config.Config{}
	for _, name := range append(vips, "w") {
		p.view.Config.Backends = append(p.view.Config.Backends, &config.Backend{Name: name, Servers: []*config.Server{{Backup: true}}})
	}
	partial := &fitness.PartialReach{Refused: vips[2:], RemoteFailing: vips[3:], RemoteRefused: vips[4:], NoPrimary: vips[5:], Accepting: vips[6:]}
	partial.ByUnit = &fitness.UnitReach{Failing: vips[7:], Refused: vips[8:], RemoteFailing: vips[9:], RemoteRefused: vips[10:]}
	want := fitness.ServerReach{Failing: vips, NoRoute: vips[1:], Cause: strings.Repeat(`"`, 1000), Known: true, Partial: partial}
	text := encodeHealth("lb1", Summary{Blocked: vips, Short: vips, servers: want}, p.view, p.guard)
	got, ok := decodeHealth(text, p.view)
	want.Cause, partial.ByUnit = want.Cause[:maxCause], nil
	const room = 1130
	if !ok || len(text) > room || !reflect.DeepEqual(got.servers, want) || !reflect.DeepEqual(got.takesAlone, vips[1:]) || len(got.Blocked) != len(vips) {
		t.Errorf("%d bytes are read as %+v", len(text), got)
	}
	if cause := shortCause("a<\x01\xff>\u2028&b"); cause != "ab" {
		t.Errorf("the cause %q has characters that JSON makes six bytes long", cause)
	}
	p.view.Config.Backends = p.view.Config.Backends[1:]
	if got, _ := decodeHealth(text, p.view); got.servers.Partial.NoPrimary != nil {
		t.Error("a report about other backends is accepted")
	}
	p.view.Scope.VIPs = vips[1:]
	if _, ok := decodeHealth(text, p.view); ok {
		t.Error("a report about other VIPs is accepted")
	}
}

func TestHeavyLossCountsOnlyOnTheClientsNetwork(t *testing.T) {
	c := &config.Config{VIPs: []*config.VIP{{Name: "v", Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.10/24")}}}}
	guard := newSickPair().guard
	guard.Peers["lb2"] = vip.PeerState{Links: []vip.PeerLink{{Addr: "192.0.2.2:7941"}, {Addr: "198.51.100.2:7941"}}}
	for loss, want := range map[[2]float64]int{{10, 0}: 1, {9, 0}: 0, {0, 50}: 0} {
		if got := heavyLossAlarms(c, guard, map[linkID]float64{{"lb2", 0}: loss[0], {"lb2", 1}: loss[1]}); len(got) != want {
			t.Errorf("%v: got %v", loss, got)
		}
	}
}
