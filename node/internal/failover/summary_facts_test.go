package failover

import (
	"fmt"
	"testing"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
)

// Nodes of 0.5.0 read and write exactly this text.
func TestFactsAreGossipedInTheReleasedFields(t *testing.T) {
	vips := []string{"a", "b"}
	facts := fact.Set{
		{Kind: fact.PortClosed}, {Kind: fact.PortClosed, Stage: fact.Suspected},
		{Kind: fact.DiscoveryFailed}, {Kind: fact.DiscoveryFailed, Stage: fact.Quiet},
		{Kind: fact.GeoIPFailed}, {Kind: fact.ListSourceFailed, Mild: true},
		{Kind: fact.DiskHangs}, {Kind: fact.HostUnfit}, {Kind: fact.HookFailed},
	}
	facts[0].Affects([]string{"b"})
	s := Summary{Rank: &RankReport{}}
	s.SetFacts(facts)
	s.Rank.setFound(reportFacts(facts, vips))
	want := fmt.Sprintf(`{"disk_hangs":true,"host_unfit":true,"rank":{"p":{"c":1,"d":true,"v":"Ag==","of":%d},`+
		`"s":2,"v":"Aw==","of":%[1]d,"f":{"data_missing":{"c":1,"v":"Aw==","of":%[1]d}}}}`, checksum(vips))
	if got := string(s.Encode()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// gossipedStanding returns the standing that follows from the facts in a node's gossip alone.
func gossipedStanding(meta []byte, vips []string) *fitness.Standing {
	return fitness.StandingOf(ReadSummary(meta).facts(vips), func(*fitness.Finding, string) {})
}
