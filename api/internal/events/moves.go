package events

import (
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
)

// moveEvent describes the move of a VIP. One that a fault has caused is a failover, and a warning.
func (o *detector) moveEvent(s *document.Status, v *document.VIPStatus, from string) document.Event {
	e := document.Event{Kind: document.EventVIP, Name: v.Name, From: from, To: v.Holder}
	e.What = fmt.Sprintf("vip %s moved from %s to %s", v.Name, from, v.Holder)
	why, failover := whyMoved(s, v, from, o.late)
	e.Why = why
	if failover {
		e.What, e.Severity = "failover: "+e.What, document.Warning
		// A leader moves a VIP for other reasons, and an old report may be that of a dead host.
		if (v.FailedOver || v.Placed == from) && !slices.Contains(o.late, from) {
			e.Why += cpuShortage(s, from)
		}
	} else if move := o.lastAsked(s, v); v.Asked && move.By != "" {
		e.By, e.Why = move.By, move.Why
	}
	return e
}

// lastAsked returns the newest move by an operator of v or of another VIP of its group. The leader
// may have the others follow before their own commands arrive.
func (o *detector) lastAsked(s *document.Status, v *document.VIPStatus) state.Past {
	last := o.asked[v.Name]
	for _, other := range s.VIPs {
		if move := o.asked[other.Name]; v.Group != "" && other.Group == v.Group && move.Index > last.Index {
			last = move
		}
	}
	return last
}

// whyMoved returns what is known against the node that had a VIP, or for the one that has it.
func whyMoved(s *document.Status, v *document.VIPStatus, from string, late []string) (why string, failover bool) {
	i := slices.IndexFunc(s.Nodes, func(n document.NodeStatus) bool { return n.Name == from })
	// Until a leader records a failover, Asked is that of the move before. Without quorum, the
	// placement even stays on the node that has failed.
	planned := !v.FailedOver && v.Placed != from
	// A node may be slow to answer after a leader has acted on a fault in its last report.
	silent := slices.Contains(late, from) && (!planned || len(worseThanHolder(s, v, from)) == 0)
	switch {
	case v.Asked && planned:
		return "switchover requested by an operator", false
	case i < 0:
		return from + " is no longer a member", false
	case s.Nodes[i].Drained != nil && planned:
		return from + " is drained", false
	case s.Nodes[i].Stopped:
		return from + " was stopped", !planned
	case !s.Nodes[i].Reachable || silent || !hears(s, from):
		return from + " is not responding", true
	case s.Nodes[i].Summary != "":
		return from + ": " + s.Nodes[i].Summary, true
	}
	rank, previousRank := slices.Index(v.Prefer, v.Holder), slices.Index(v.Prefer, from)
	preferred := rank >= 0 && (previousRank < 0 || rank < previousRank)
	_, pause := agreedPause(s, from)
	switch against := worseThanHolder(s, v, from); {
	case len(against) > 0:
		return from + " " + against[0].String(), true
	case v.FailedOver:
		return from + " was briefly unresponsive or unhealthy", true
	case v.Failback > 0 && preferred:
		return "failback to the preferred node " + v.Holder, false
	case pause != nil: // The leader may have recorded the failover before this status.
		return from + " was briefly unresponsive", true
	}
	return "", false
}

// worseThanHolder returns the faults of a node that the holder of v does not share.
func worseThanHolder(s *document.Status, v *document.VIPStatus, node string) []fitness.Finding {
	standings := s.Standings()
	holders := standings.Of(v.Holder).Against(v.Name)
	// Flapping moves no VIP. It results from the fault that has moved this one.
	faults := standings.Of(node).Without(fitness.Unheard, fitness.Flapping).Against(v.Name)
	return slices.DeleteFunc(faults, func(f fitness.Finding) bool {
		return slices.ContainsFunc(holders, func(h fitness.Finding) bool {
			return h.Condition == f.Condition && h.Subject == f.Subject && h.Level >= f.Level
		})
	})
}

// cpuShortage returns a further clause for a node that waits for a CPU at least half of the time.
func cpuShortage(s *document.Status, node string) string {
	if shortage := s.CPUShortage(node); shortage != "" {
		return "; " + shortage
	}
	return ""
}
