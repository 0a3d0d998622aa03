package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/alarm"
	"github.com/skeinlb/skein/vip"
)

// reportLinks says how a peer is heard; nothing when there is one way only, of which all is said already.
func reportLinks(links []vip.PeerLink) []api.LinkReport {
	if len(links) < 2 {
		return nil
	}
	var rs []api.LinkReport
	for _, l := range links {
		age := l.Age.Milliseconds()
		if l.Age < 0 {
			age = -1
		}
		rs = append(rs, api.LinkReport{Address: l.Addr, Up: l.Up, AgeMs: age, RTTUs: l.RTT.Microseconds()})
	}
	return rs
}

// reachPatience is for how long another voter may be heard but not reached before that is worth an alarm: an agent that has just started
// has said so before it listens.
const reachPatience = 3 * time.Second

// reachAlarms are about voters that are heard and with which nothing can be agreed on. While a third node connects the two, nothing else
// shows it; without that one they could do nothing.
func (n *Node) reachAlarms(now time.Time, reaches map[string]cluster.Reach) []api.Alarm {
	var as []api.Alarm
	for _, name := range slices.Sorted(maps.Keys(reaches)) {
		way := reaches[name]
		if way.OK || way.Since.IsZero() || now.Sub(way.Since) < reachPatience {
			continue
		}
		as = append(as, api.Alarm{
			Code: "peer_unreachable", Subject: name, Severity: api.Warning, Node: n.conf.Name,
			What: fmt.Sprintf("heartbeats of %s arrive, but TCP connections to it have failed for %v: %v", name, now.Sub(way.Since).Round(time.Second), way.Err),
			Hint: fmt.Sprintf("open port %d/tcp between %s and %s in both directions: without a third node, these two could not take over addresses", advertise(n.conf).Port(), n.conf.Name, name),
		})
	}
	return as
}

// linkAlarms are what is wrong with this node's ways to the others and to the clients, while it is heard all the same.
func (n *Node) linkAlarms(guard vip.State) []api.Alarm {
	var as alarm.List
	if !guard.Connected {
		return nil // an alarm of its own
	}
	restart := "`skein node drain " + n.conf.Name + "`, which moves its addresses away, `systemctl restart skein-guard skein` on that host, `skein node enable " + n.conf.Name + "`"
	if guard.Problem != "" {
		as.Warning("guard_refused_settings", "", "`journalctl -u skein-guard`, or guard.log in the data_dir, says why. If the guard is older than the agent, restart it: "+restart, "the guard refused new settings and continues with the former ones: %s", guard.Problem)
	}
	if guard.Unknown != "" {
		as.Warning("guard_ignores_setting", "", restart, "the guard of this node is older than its agent and does not know %q, which has no effect", guard.Unknown)
	}
	if r := guard.Reads; r != (vip.Formats{}) && r.Newest < vip.OwnFormats().Newest {
		as.Warning("guard_outdated", "", "restart it before the next upgrade: "+restart,
			"the guard of this node is older than its agent: it reads heartbeats in %v, a new guard reads %v", r, vip.OwnFormats())
	}
	for _, name := range slices.Sorted(maps.Keys(guard.Peers)) {
		if why := guard.Peers[name].NotUnderstood; why != "" {
			as.Warning("heartbeats_unreadable", name, "install the newer version on the node with the older guard, and restart that guard: `skein node drain NODE`, then `systemctl restart skein-guard skein` on that host, then `skein node enable NODE`",
				"heartbeats of %s cannot be read, so it counts as silent: %s", name, why)
		}
	}
	broken := map[int]bool{} // links whose own end does not work: that every peer is silent there says nothing more
	for k, l := range guard.Links {
		if l.Problem != "" {
			broken[k] = true
			hint := "give this host the address, or correct advertise or heartbeat in node.hcl"
			if strings.Contains(l.Problem, syscall.EPERM.Error()) {
				hint = "a firewall on this host drops them: permit UDP from and to that port"
			}
			as.Warning("heartbeats_not_sent", l.Addr, hint, "heartbeats cannot be sent from %s: %s", l.Addr, l.Problem)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(guard.Peers)) {
		p := guard.Peers[name]
		for k, l := range p.Links {
			if !p.Alive || l.Up || broken[k] {
				continue
			}
			silent := "none has ever arrived there"
			if l.Age >= 0 {
				silent = fmt.Sprintf("none for %v", l.Age.Round(time.Second))
			}
			as.Warning("heartbeat_link_down", name+" "+l.Addr, "correct the network between "+l.Addr+" and this host: if the other link fails too, the node counts as dead",
				"heartbeats of %s do not arrive over link %d (%s): %s; another link works", name, k+1, l.Addr, silent)
		}
	}
	if n.conf.Role == config.Balancer {
		for _, name := range slices.Sorted(maps.Keys(guard.Unable)) {
			as.Warning("cannot_hold_address", name, "`skein vip explain "+name+"` gives the reason", "this node could not hold vip %s: %s", name, guard.Unable[name])
		}
	}
	return as
}
