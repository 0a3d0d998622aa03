package spread

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/sandbox"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/network/director"
	"github.com/skeinlb/skein/state"
)

// Status is the Spreader's part of a node's report.
type Status struct {
	Shares []document.Share
	Alarms fact.Set
}

// Status returns the state after the last decision.
func (s *Spreader) Status() Status {
	status := s.status.Get()
	status.Shares = slices.Clone(status.Shares)
	for i := range status.Shares {
		status.Shares[i].Connections = max(0, s.Connections.Get()[status.Shares[i].VIP])
	}
	return status
}

func (m *member) state() string {
	switch {
	case m.accepting:
		return document.ShareServing
	case !m.leaving.IsZero():
		return document.ShareDraining
	}
	return document.ShareOut
}

func (s *Spreader) describe(view *state.View) (status Status) {
	failed := map[string]bool{}
	lost := map[string][]string{} // It has the VIPs by the peer whose probes are lost.
	for _, name := range slices.Sorted(maps.Keys(s.vips)) {
		v := s.vips[name]
		share := document.Share{
			VIP: name, Node: s.Node.Name, State: v.state(), Why: v.why, Weight: s.own.Weight,
			Flows: v.counters.Flows, PassedPackets: v.counters.Passed,
		}
		// The status follows the holder's table, which may lag behind this node's decision.
		for _, p := range v.facts.peers {
			if p.name != v.facts.holder || v.facts.routed {
				continue
			}
			if slices.Contains(p.Guesses, s.Node.Name) {
				share.State = document.ShareServing
			} else if v.accepting {
				share.State, share.Why = document.ShareOut, "the active node is not forwarding connections to it yet"
			}
		}
		if err := s.problemOf(v); err != nil {
			share.State, share.Why = document.ShareUnavailable, err.Error()
			failed[share.Why] = failed[share.Why] || !errors.Is(err, errNoInterface)
		}
		for _, p := range v.facts.peers {
			if p.path == pathBroken && !p.silent {
				lost[p.name] = append(lost[p.name], name)
			}
		}
		if v.fault.exists() {
			hint := "check this host's firewall and routes to the clients; it retries within a minute"
			if v.fault.unrouted.IsValid() {
				hint = "restore this host's default route"
			}
			status.Alarms.Add(fact.HandshakesFail, name, hint, "this node stopped serving its share of %s, because it %s", name, &v.fault)
		}
		status.Shares = append(status.Shares, share)
	}
	for _, why := range slices.Sorted(maps.Keys(failed)) {
		if failed[why] {
			status.Alarms.Add(fact.SpreadUnavailable, "",
				sandbox.Advice("spread needs Linux 6.1, and CAP_BPF and CAP_PERFMON in the agent's unit; restart the agent after a change of the unit"),
				"active-active (spread) is unavailable on this node; while active, it serves all traffic itself: %s", why)
			break
		}
	}
	for _, peer := range slices.Sorted(maps.Keys(lost)) {
		hint := "let the switch or hypervisor pass frames with foreign source addresses between the nodes, and give the nodes the same MTU"
		if view.Config.VIP(lost[peer][0]).BGP {
			hint = fmt.Sprintf("let UDP port %d and its fragments pass between the nodes", director.TunnelPort)
		}
		status.Alarms.Add(fact.SpreadPathBroken, peer, hint,
			"the test packets of %s for %s do not arrive here, so these two nodes do not share its connections", peer, strings.Join(lost[peer], ", "))
	}
	return status
}
