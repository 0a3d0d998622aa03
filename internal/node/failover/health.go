package failover

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// healthReport is what a node broadcasts in its guard's hellos. Unlike gossip, they need no address
// and pass the host's firewall, so they survive most faults that they report. All versions read
// this form. Each set has one bit for each VIP.
type healthReport struct {
	Summary json.RawMessage `json:"summary"` // as in gossip, without the servers that are down

	Of    uint32 `json:"of"`              // the checksum of the names that the bits stand for
	Alone []byte `json:"alone,omitempty"` // It would take these without a majority.

	// See fitness.ServerReach.
	Failing []byte `json:"failing,omitempty"`
	NoRoute []byte `json:"no_route,omitempty"`
	Cause   string `json:"cause,omitempty"`
	Known   bool   `json:"known,omitempty"`
}

// maxCause keeps a report within a hello, even if JSON needs six bytes for each of its own.
const maxCause = 64

// encodeHealth returns the report of the node self.
func encodeHealth(self string, own Summary, v *state.View, guard vip.State) string {
	vips, servers := v.Scope.VIPs, own.servers
	// Each change costs a setup of the guard, so fields that the ranking does not read are left out.
	own.Down, own.More, own.Answers, own.Version, own.Sets, own.VIPs = nil, 0, 0, "", nil, vips
	b, _ := json.Marshal(healthReport{ // Strings and numbers cannot fail.
		Summary: own.Encode(), Of: checksum(vips), Alone: toBits(takesAlone(self, v, guard), vips),
		Failing: toBits(servers.Failing, vips), NoRoute: toBits(servers.NoRoute, vips), Known: servers.Known,
		Cause: strings.ToValidUTF8(servers.Cause[:min(len(servers.Cause), maxCause)], ""),
	})
	return string(b)
}

// takesAlone returns the VIPs that the node self would take if no heartbeat reached it.
func takesAlone(self string, v *state.View, guard vip.State) []string {
	_, drained := v.Drained[self]
	// Without a written tie-break, the hellos of a member count as much as the gateway.
	if alone := guard.WithoutMajority; drained || alone == nil || alone.Pings && !alone.Reaches {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(v.Scope.VIPs), func(name string) bool {
		for _, s := range guard.Segments {
			if s.Interface == guard.Interfaces[name].Name {
				return s.Heard == 0 || guard.Unable[name] != ""
			}
		}
		return true // A routed VIP has no segment.
	})
}

// decodeHealth reads a report. It fails if there is none, or if it is about other VIPs.
func decodeHealth(text string, vips []string) (s Summary, ok bool) {
	var r healthReport
	if text == "" || json.Unmarshal([]byte(text), &r) != nil || r.Of != checksum(vips) {
		return s, false
	}
	s = ReadSummary(r.Summary)
	s.incomplete, s.fromHello, s.takesAlone = !s.expand(vips), true, fromBits(r.Alone, vips)
	s.servers = fitness.ServerReach{
		Failing: fromBits(r.Failing, vips), NoRoute: fromBits(r.NoRoute, vips), Cause: r.Cause, Known: r.Known,
	}
	return s, true
}

// addHellos replaces the gossip of each peer by its health report, which is never out of date.
func addHellos(summaries map[string]Summary, v *state.View, guard vip.State) {
	for name, p := range guard.Peers {
		s, ok := decodeHealth(p.Health, v.Scope.VIPs)
		if !ok || !guard.Connected {
			continue
		}
		if gossiped := summaries[name]; !gossiped.departed {
			s.Down = gossiped.Down
		}
		summaries[name] = s
	}
}

// dropIncomparable removes the condition that only hellos carry, unless a peer sends them. An older
// node would otherwise look better whenever all servers are down.
func dropIncomparable(own *fitness.Standing, summaries map[string]Summary) {
	if !slices.ContainsFunc(slices.Collect(maps.Values(summaries)), func(s Summary) bool { return s.fromHello }) {
		own.In[fitness.ServersUnreachable].Findings = nil
	}
}
