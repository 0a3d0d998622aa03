package failover

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/state"
)

// What a node says of its VIPs fits into gossip, and the others read what it meant.
func TestReachPassesThroughGossip(t *testing.T) {
	v := &state.View{}
	said := map[string]state.Reach{}
	for i := range 64 {
		name := fmt.Sprintf("%02d-%s", i, strings.Repeat("x", 40))
		v.Scope.VIPs = append(v.Scope.VIPs, name)
		said[name] = state.Reach{Known: true, Gateways: 1, Nodes: 2}
	}
	said[v.Scope.VIPs[5]] = state.Reach{Known: true, Hosts: 3}
	b := Summary{Reach: packReach(said)}.Encode()
	var s Summary
	if err := json.Unmarshal(b, &s); err != nil {
		t.Fatal(err)
	}
	if got := unpackReach(s.Reach, v); !maps.Equal(got, said) {
		t.Errorf("%s is read as %v", b, got)
	}
	if got := unpackReach(ReadSummary([]byte(`{"level":2}`)).Reach, v); got != nil {
		t.Errorf("a node that says nothing is read as %v", got)
	}
}

// A node loses its gateway and gets it back. What it reaches has to last before anything moves for it, and the time that it has been well
// begins anew.
func TestWhatANodeReachesHasToLast(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	s := histories{}
	for _, step := range []struct {
		at                  string
		reach               state.Reach
		settled, kept, well string
	}{
		{"0s", state.Reach{}, "0s", "0s", "0s"},
		{"10s", state.Reach{Known: true, Gateways: 1, Nodes: 1}, "0s", "0s", "10s"}, // the first that is known of it
		{"1m", state.Reach{Known: true, Gateways: 1, Nodes: 1}, "50s", "50s", "1m"},
		{"2m", state.Reach{Known: true, Nodes: 1}, "0s", "1m50s", "0s"},
		{"3m", state.Reach{Known: true, Gateways: 1, Nodes: 1}, "0s", "0s", "0s"},
		{"4m", state.Reach{Known: true, Gateways: 1, Nodes: 2}, "0s", "0s", "1m"}, // another node is there
		{"5m", state.Reach{Known: true, Gateways: 1, Nodes: 1}, "0s", "1m", "2m"},
	} {
		health := map[string]state.NodeHealth{"lb1": {Alive: true, Fit: true, Reach: map[string]state.Reach{"a": step.reach}}}
		s.note(start.Add(parse(t, step.at)), health, nil)
		if h := health["lb1"]; h.Settled != parse(t, step.settled) || h.Kept != parse(t, step.kept) || h.Well != parse(t, step.well) {
			t.Errorf("at %s: settled for %v, kept for %v, well for %v; want %s, %s, %s", step.at, h.Settled, h.Kept, h.Well, step.settled, step.kept, step.well)
		}
	}
}
