package failover

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/skeinlb/skein/internal/config"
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

	Partial *partialReport `json:"p,omitempty"`
}

// partialReport is a fitness.PartialReach.
type partialReport struct {
	Refused       []byte `json:"r,omitempty"`
	RemoteFailing []byte `json:"rf,omitempty"`
	RemoteRefused []byte `json:"rr,omitempty"`
	Accepting     []byte `json:"a,omitempty"`

	NoPrimary []byte `json:"np,omitempty"` // It has one bit for each of backendsWithBackups.
	Of        uint32 `json:"of,omitempty"` // the checksum of those

	ByUnit *unitReport `json:"u,omitempty"`
}

// unitReport is a fitness.UnitReach.
type unitReport struct {
	Failing       []byte `json:"f,omitempty"`
	Refused       []byte `json:"r,omitempty"`
	RemoteFailing []byte `json:"rf,omitempty"`
	RemoteRefused []byte `json:"rr,omitempty"`
}

// These bounds keep a report within a hello, even if JSON needs two bytes for each of the cause's.
const (
	maxCause            = 64
	maxReportedBackends = 256
)

// backendsWithBackups returns the sorted backends for which nodes compare their primary servers.
func backendsWithBackups(c *config.Config) (names []string) {
	if c == nil {
		return nil
	}
	for _, b := range c.Backends {
		if slices.ContainsFunc(b.Servers, func(s *config.Server) bool { return s.Backup }) {
			names = append(names, b.Name)
		}
	}
	slices.Sort(names)
	return names[:min(len(names), maxReportedBackends)]
}

func packPartial(p *fitness.PartialReach, v *state.View) *partialReport {
	if p == nil {
		return nil
	}
	vips := v.Scope.VIPs
	r := &partialReport{
		Refused: toBits(p.Refused, vips), Accepting: toBits(p.Accepting, vips),
		RemoteFailing: toBits(p.RemoteFailing, vips), RemoteRefused: toBits(p.RemoteRefused, vips),
	}
	if p.NoPrimary != nil {
		backends := backendsWithBackups(v.Config)
		r.NoPrimary, r.Of = toBits(p.NoPrimary, backends), checksum(backends)
	}
	if u := p.ByUnit; u != nil {
		r.ByUnit = &unitReport{
			Failing: toBits(u.Failing, vips), Refused: toBits(u.Refused, vips),
			RemoteFailing: toBits(u.RemoteFailing, vips), RemoteRefused: toBits(u.RemoteRefused, vips),
		}
	}
	return r
}

// unpack leaves the backends of another revision out. Such a node is doubtful anyway.
func (r *partialReport) unpack(v *state.View) *fitness.PartialReach {
	if r == nil {
		return nil
	}
	vips := v.Scope.VIPs
	p := &fitness.PartialReach{
		Refused: fromBits(r.Refused, vips), Accepting: fromBits(r.Accepting, vips),
		RemoteFailing: fromBits(r.RemoteFailing, vips), RemoteRefused: fromBits(r.RemoteRefused, vips),
	}
	if r.NoPrimary != nil {
		if backends := backendsWithBackups(v.Config); checksum(backends) == r.Of {
			p.NoPrimary = fromBits(r.NoPrimary, backends)
		}
	}
	if u := r.ByUnit; u != nil {
		p.ByUnit = &fitness.UnitReach{
			Failing: fromBits(u.Failing, vips), Refused: fromBits(u.Refused, vips),
			RemoteFailing: fromBits(u.RemoteFailing, vips), RemoteRefused: fromBits(u.RemoteRefused, vips),
		}
	}
	return p
}

// shortCause cuts a cause, and drops the characters for which JSON needs six bytes.
func shortCause(cause string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == utf8.RuneError || strings.ContainsRune("<>&", r) {
			return -1
		}
		return r
	}, cause[:min(len(cause), maxCause)])
}

// encodeHealth returns the report of the node self.
func encodeHealth(self string, own Summary, v *state.View, guard vip.State) string {
	vips, servers := v.Scope.VIPs, own.servers
	// Each change costs a setup of the guard, so fields that the ranking does not read are left out.
	own.Down, own.More, own.Answers, own.Version, own.Sets, own.VIPs = nil, 0, 0, "", nil, vips
	r := healthReport{
		Summary: own.Encode(), Of: checksum(vips), Alone: toBits(takesAlone(self, v, guard), vips),
		Failing: toBits(servers.Failing, vips), NoRoute: toBits(servers.NoRoute, vips), Known: servers.Known,
		Cause: shortCause(servers.Cause), Partial: packPartial(servers.Partial, v),
	}
	b, _ := json.Marshal(r) // Strings and numbers cannot fail.
	if len(b) > vip.MaxHealth && r.Partial != nil {
		// It takes hundreds of VIPs with every kind of fault. The peers then compare VIP by VIP.
		r.Partial.ByUnit = nil
		b, _ = json.Marshal(r)
	}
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
func decodeHealth(text string, v *state.View) (s Summary, ok bool) {
	var r healthReport
	vips := v.Scope.VIPs
	if text == "" || json.Unmarshal([]byte(text), &r) != nil || r.Of != checksum(vips) {
		return s, false
	}
	s = ReadSummary(r.Summary)
	s.incomplete, s.fromHello, s.takesAlone = !s.expand(vips), true, fromBits(r.Alone, vips)
	s.servers = fitness.ServerReach{
		Failing: fromBits(r.Failing, vips), NoRoute: fromBits(r.NoRoute, vips), Cause: r.Cause, Known: r.Known,
		Partial: r.Partial.unpack(v),
	}
	return s, true
}

// addHellos replaces the gossip of each peer by its health report, which is never out of date.
func addHellos(summaries map[string]Summary, v *state.View, guard vip.State) {
	for name, p := range guard.Peers {
		s, ok := decodeHealth(p.Health, v)
		if !ok || !guard.Connected {
			continue
		}
		if gossiped := summaries[name]; !gossiped.departed {
			s.Down = gossiped.Down
		}
		summaries[name] = s
	}
}

// alignPartialReach leaves in the evidence only what all nodes can report of their partial reach.
// A node that reports less would look better whenever a fault is shared, as during a deployment.
func alignPartialReach(evidence map[string]fitness.Evidence, self string, v *state.View, guard vip.State, summaries map[string]Summary) {
	reported, missing, byUnit := false, false, true
	for name, peer := range guard.Peers {
		if s := summaries[name]; s.servers.Partial != nil {
			reported, byUnit = true, byUnit && s.servers.Partial.ByUnit != nil
		} else if s.fromHello || peer.Alive && peer.Fit {
			missing = true
		}
	}
	for name, e := range evidence {
		if missing || !reported {
			e.Servers.Partial = nil
		} else if name == self {
			e.Servers.Partial = packPartial(e.Servers.Partial, v).unpack(v)
		}
		if byUnit {
			e.Servers = e.Servers.ByUnit()
		}
		evidence[name] = e
	}
}

// dropIncomparable removes the condition that only hellos carry, unless a peer sends them. An older
// node would otherwise look better whenever all servers are down.
func dropIncomparable(own *fitness.Standing, summaries map[string]Summary) {
	if !slices.ContainsFunc(slices.Collect(maps.Values(summaries)), func(s Summary) bool { return s.fromHello }) {
		own.In[fitness.ServersUnreachable].Findings = nil
	}
}
