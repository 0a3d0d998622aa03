package failover

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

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
	b := Summary{Reach: packReach(said, v.Scope.VIPs)}.Encode()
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

func TestEveryVIPOfALostNetworkPassesThroughGossip(t *testing.T) {
	v, said := &state.View{}, map[string]state.Reach{}
	for i := range 256 {
		name := fmt.Sprintf("v%03d", i)
		v.Scope.VIPs, said[name] = append(v.Scope.VIPs, name), state.Reach{Known: true, Nodes: i % 3}
	}
	packed := ReadSummary(Summary{Reach: packReach(said, v.Scope.VIPs)}.Encode()).Reach
	if got := unpackReach(packed, v); !maps.Equal(got, said) {
		t.Errorf("%v is read wrongly", packed)
	}
	if v.Scope.VIPs = v.Scope.VIPs[1:]; unpackReach(packed, v) != nil {
		t.Error("a node with other VIPs trusts the bits")
	}
}
