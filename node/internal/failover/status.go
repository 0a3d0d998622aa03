package failover

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cluster"
	"github.com/skeinlb/skein/internal/base/release"
	"github.com/skeinlb/skein/internal/base/sandbox"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Status is the Controller's part of a node's report.
type Status struct {
	Guard     document.GuardReport
	VIPs      []document.HeldVIP
	Peers     []document.PeerReport
	Defects   []document.Defect
	Standings map[string][]document.Defect
	SickHosts []document.SickHost
	Flapping  []string
	Returns   []document.Return
	Alarms    fact.Set
}

// Status returns the status for a view and the guard's state.
func (f *Controller) Status(view *state.View, guard vip.State) Status {
	fit, why := f.fit(f.Running.Get(), f.Cluster.Disk().Get())
	if fit && guard.Connected && !guard.Fit { // A loop of the engine hangs, for example.
		fit, why = false, guard.Unfit
	}
	r := Status{
		Guard: document.GuardReport{
			Running: guard.Connected, Version: guard.Version, Profile: guard.Profile, ProfileWhy: guard.ProfileWhy, Dropped: guard.Dropped, RealTime: guard.RealTime, Gate: guard.Gate,
			LatenessMs: float64(guard.Lateness.Microseconds()) / 1000, Fit: fit, FitReason: why,
			Pair: reportPair(guard.Pair), WithoutMajority: reportPair(guard.WithoutMajority),
			NoBroadcasts: missingHellos(guard), Unneeded: guardUnneeded(view, guard), Disputed: guard.Disputed,
			Upgradable: f.renewable(guard),
		},
		Flapping: slices.Sorted(maps.Keys(f.judged.Get().flapping)),
	}
	for _, b := range f.returns.Get() {
		r.Returns = append(r.Returns, document.Return{VIP: b.vip, Node: b.node, InMs: max(time.Until(b.at).Milliseconds(), 0)})
	}
	r.VIPs, r.Peers = reportHeld(view, guard), f.reportPeers(guard)
	for _, name := range slices.Sorted(maps.Keys(guard.Unable)) {
		r.Guard.Unable = append(r.Guard.Unable, document.UnableVIP{Name: name, Why: guard.Unable[name]})
	}
	as := &r.Alarms
	f.guardAlarms(as, view, guard)
	f.vipAlarms(as, view, guard)
	f.checkAlarms(as, view, guard)
	vrrpAuthAlarms(as, guard)
	f.addStanding(&r, guard)
	r.Alarms = slices.DeleteFunc(r.Alarms, func(a fact.Fact) bool { return a.Hidden(f.Node.Name, f.gossipedFacts) })
	return r
}

// gossipedFacts returns the causes that are known of a node without its report.
func (f *Controller) gossipedFacts(node string) (facts fact.Set) {
	for _, m := range f.Cluster.Members().Get() {
		if m.Name == node {
			// The other facts in gossip lack the subjects by which a cause is matched.
			facts = slices.DeleteFunc(ReadSummary(m.Meta).facts(nil), func(f fact.Fact) bool {
				return !slices.Contains(fact.OutOfLog, f.Kind)
			})
		}
	}
	if _, lossy := f.judged.Get().lossy[node]; lossy {
		facts = append(facts, fact.Fact{Kind: fact.PacketLoss})
	}
	return facts
}

// reportLinks describes the heartbeat links to a peer, if there is more than one.
func reportLinks(links []vip.PeerLink) []document.LinkReport {
	if len(links) < 2 {
		return nil
	}
	var rs []document.LinkReport
	for _, l := range links {
		age := l.Age.Milliseconds()
		if l.Age < 0 {
			age = -1
		}
		rs = append(rs, document.LinkReport{Address: l.Addr, Up: l.Up, AgeMs: age, RTTUs: l.RTT.Microseconds()})
	}
	return rs
}

// unreachableAfter is how long a voter may be heard but not reached before that is an alarm. An
// agent sends heartbeats before it listens.
const unreachableAfter = 3 * time.Second

// reachAlarms is about voters that are heard but not reached by TCP. Nothing else shows that while
// a third node connects the two.
func (f *Controller) reachAlarms(now time.Time, reaches map[string]cluster.Reach) fact.Set {
	var as fact.Set
	for _, name := range slices.Sorted(maps.Keys(reaches)) {
		way := reaches[name]
		if way.OK || way.Since.IsZero() || now.Sub(way.Since) < unreachableAfter {
			continue
		}
		as.Add(fact.PeerUnreachable, name,
			fmt.Sprintf("open port %d/tcp between %s and %s in both directions: without a third node, these two cannot fail over", f.Node.Port, f.Node.Name, name),
			"heartbeats of %s arrive, but TCP connections to it have failed for %v: %v", name, now.Sub(way.Since).Round(time.Second), way.Err)
	}
	return as
}

// linkAlarms is about the guard's version and its links to peers and clients.
func (f *Controller) linkAlarms(guard vip.State) fact.Set {
	var as fact.Set
	if !guard.Connected {
		return nil // That is an alarm of its own.
	}
	restart := "`skein node drain " + f.Node.Name + "`, which moves its VIPs away, `systemctl restart skein-guard skein` on that host, `skein node enable " + f.Node.Name + "`"
	if guard.Problem != "" {
		as.Add(fact.GuardRefusedSettings, "", "if it is too large, apply a smaller configuration. Otherwise `journalctl -u skein-guard`, or guard.log in the data_dir, says why. If the guard is older than the agent, restart it: "+restart, "the guard rejected new settings and keeps the previous ones: %s", guard.Problem)
	}
	for _, name := range slices.Sorted(maps.Keys(guard.NotApplied)) {
		as.Add(fact.VIPChangeNotApplied, name, "correct the vip block or this host's network before the next restart",
			"VIP %s is not set up as configured; %s", name, guard.NotApplied[name])
	}
	if guard.Sysctls != "" && f.Node.Role == config.Balancer {
		as.Add(fact.SysctlsMissing, "", "on the host: `sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2`, and the same in /etc/sysctl.d",
			"cannot set the ARP sysctls, so this host may answer for other nodes' VIPs, and switchovers break connections: %s", guard.Sysctls)
	}
	for _, what := range slices.Sorted(maps.Keys(guard.Failures)) {
		as.Add(fact.GuardOperationFailed, what, "set the sysctl on the host, or let its firewall pass loopback traffic and ARP",
			"the guard cannot %s: %s", what, guard.Failures[what])
	}
	if guard.Unknown != "" {
		as.Add(fact.GuardIgnoresSetting, "", restart, "the guard of this node is older than its agent and does not know %q, which has no effect", guard.Unknown)
	}
	if release.Older(guard.Version, f.Version) {
		hint := "restart it: " + restart
		if f.renewable(guard) {
			hint = "`skein cluster upgrade`; after --keep-rollback, add --finish"
		}
		as.Add(fact.GuardOutdated, "", hint,
			"the guard of this node still runs %s, so failovers lack the fixes of newer releases", guard.Version)
	} else if r := guard.Reads; r != (vip.Formats{}) && r.Newest < vip.OwnFormats().Newest {
		as.Add(fact.GuardOutdated, "", "restart it before the next upgrade: "+restart,
			"the guard of this node is older than its agent: it reads heartbeats in %v, a new guard reads %v", r, vip.OwnFormats())
	}
	for _, name := range slices.Sorted(maps.Keys(guard.Peers)) {
		if why := guard.Peers[name].NotUnderstood; why != "" {
			as.Add(fact.HeartbeatsUnreadable, name, "install the newer version on the node with the older guard, and restart that guard: `skein node drain NODE`, then `systemctl restart skein-guard skein` on that host, then `skein node enable NODE`",
				"cannot decode the heartbeats of %s, so it is considered down: %s", name, why)
		}
	}
	broken := map[int]bool{} // On links that are broken here, every peer is silent.
	for k, l := range guard.Links {
		if l.Problem != "" {
			broken[k] = true
			hint := "give this host the address, or correct advertise or heartbeat in node.hcl"
			if at, err := netip.ParseAddrPort(l.Addr); err == nil && f.Addresses != nil && slices.Contains(f.Addresses(), at.Addr()) {
				hint = "check the routes of this host, and whether its firewall permits UDP from and to that port"
			}
			as.Add(fact.HeartbeatsNotSent, l.Addr, hint, "heartbeats cannot be sent from %s: %s", l.Addr, l.Problem)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(guard.Peers)) {
		p := guard.Peers[name]
		for k, l := range p.Links {
			if !p.Alive || l.Up || broken[k] {
				continue
			}
			silent := "none received so far"
			if l.Age >= 0 {
				silent = fmt.Sprintf("none for %v", l.Age.Round(time.Second))
			}
			as.Add(fact.HeartbeatLinkDown, name+" "+l.Addr, "check the network between "+l.Addr+" and this host: if the other link fails too, the node is considered down",
				"heartbeats of %s do not arrive over link %d (%s): %s; another link works", name, k+1, l.Addr, silent)
		}
	}
	if f.Node.Role == config.Balancer {
		for _, name := range slices.Sorted(maps.Keys(guard.Unable)) {
			if guard.Unable[name] == vip.LeftOut { // guard_refused_settings is about all of these.
				continue
			}
			if f.handedOver.Get()[name] != "" { // Its reason has an alarm of its own.
				continue
			}
			as.Add(fact.CannotHoldAddress, name, "`skein vip explain "+name+"` gives the reason", "this node failed to bring up vip %s: %s", name, guard.Unable[name])
		}
	}
	return as
}

// reportHeld describes the VIPs that this node holds.
func reportHeld(view *state.View, guard vip.State) (all []document.HeldVIP) {
	for name, h := range guard.Held {
		held := document.HeldVIP{Name: name, Epoch: h.Epoch.String(), Since: h.Since, LeaseLeftMs: h.LeaseLeft.Milliseconds(), WithoutMajority: h.Alone}
		if g, in := guard.Routers[name]; in {
			held.VRRP = &document.VRRP{RouterID: g.ID, State: g.State, Active: g.Active, Why: g.Why}
		}
		if view.Config != nil {
			if v := view.Config.VIP(name); v != nil {
				for _, a := range v.Addresses {
					held.Addresses = append(held.Addresses, a.Addr().String())
				}
				held.Interface = v.Interface
			}
		}
		all = append(all, held)
	}
	return all
}

// reportPeers describes the peers as this node sees them.
func (f *Controller) reportPeers(guard vip.State) (all []document.PeerReport) {
	reaches := f.Cluster.Reaches().Get()
	for name, p := range guard.Peers {
		age := p.Age.Milliseconds()
		if p.Age < 0 {
			age = -1
		}
		said := document.PeerReport{
			Name: name, Alive: p.Alive, Fit: p.Fit, Holds: slices.Clone(p.Held), AgeMs: age, RTTUs: p.RTT.Microseconds(), Links: reportLinks(p.Links),
		}
		said.MayBePaused, said.LastPause = mayBePaused(p, f.Views.Get().Config), lastPause(p)
		if !p.Alive && p.CanWrite {
			said.BroadcastsOnly, said.Holds = true, slices.Clone(p.HeldAlone)
		}
		if way, tried := reaches[name]; tried {
			if said.Reached = &way.OK; !way.OK {
				said.ReachError = way.Err.Error()
				if !way.Since.IsZero() {
					said.UnreachedMs = time.Since(way.Since).Milliseconds()
				}
			}
		}
		all = append(all, said)
	}
	return all
}

// guardAlarms is about the guard and the paths to other hosts.
func (f *Controller) guardAlarms(as *fact.Set, view *state.View, guard vip.State) {
	if !guard.Connected && !guardUnneeded(view, guard) {
		as.Add(fact.GuardDown, "", guardDownHint(), "the guard is not running, so this node cannot hold a VIP: %s", guard.Problem)
	} else if f.Node.Role == config.Balancer && usesARP(view) && strings.HasPrefix(guard.Gate, "none") {
		as.Add(fact.ARPGateMissing, "", sandbox.Advice("`modprobe nf_tables` on this host"), "ARP filtering is unavailable, so this host would answer for a VIP for up to 3 s if its guard hangs: %s", guard.Gate)
	}
	if a := f.missing.Get(); a.IsValid() {
		as.Add(fact.AdvertiseAddressMissing, "", "give this host the address, or correct advertise in node.hcl; the node waits for the address",
			"other nodes cannot reach this one: %v (advertise) is not an address of this host", a)
	}
	*as = append(*as, f.linkAlarms(guard)...)
	if !guard.Impossible { // Without heartbeats, an unreachable peer is simply down.
		*as = append(*as, f.reachAlarms(time.Now(), f.Cluster.Reaches().Get())...)
	}
	*as = append(*as, unreachableAlarms(view, guard.Held, f.reach.Get())...)
}

// guardUnneeded reports whether the node is complete without a guard. A guard that could run and
// does not is a fault even without a VIP, because the peers then miss its heartbeats.
func guardUnneeded(view *state.View, guard vip.State) bool {
	return guard.Impossible && len(view.Scope.VIPs) == 0
}

// usesARP reports whether some VIP is announced by ARP.
func usesARP(view *state.View) bool {
	if view.Config == nil {
		return len(view.Scope.VIPs) > 0
	}
	return slices.ContainsFunc(view.Config.VIPs, func(v *config.VIP) bool { return !v.Routed() })
}

// vipAlarms is about addresses and their holders.
func (f *Controller) vipAlarms(as *fact.Set, view *state.View, guard vip.State) {
	for _, name := range slices.Sorted(maps.Keys(guard.Routers)) {
		r := guard.Routers[name]
		if r.Differs != "" {
			as.Add(fact.VRRPAddressesDiffer, name, "configure the same addresses on both, link-local ones included. Until then the other router ignores this node and keeps the address",
				"vip %s: another router of its VRRP group has other addresses: %s", name, r.Differs)
		}
		if _, here := guard.Held[name]; !here || r.State == "active" {
			continue
		}
		hint := "`skein vip explain " + name + "` gives the reason"
		if r.Active != "" {
			hint += "; this node takes over when that router stops"
		}
		as.Add(fact.VRRPNotActive, name, hint, "vip %s is not on this node's link: %v", name, r)
	}
	for _, a := range f.strays.Get() {
		as.Add(fact.AddressStray, a, "remove it with `ip addr del`, and from the program or file that adds it, for example keepalived or the network configuration. Otherwise two hosts answer for the address when skein stops here",
			"%s is configured on an interface of this host, which is not the active node", a)
	}
	for _, a := range f.sourceVIPs.Get() {
		as.Add(fact.AddressIsSource, a.String(), "move the VIP to another node with `skein vip move`; it may then come back. The connections that this host has opened from it end with that move",
			"this host opens its connections from the VIP %v, because its own address was added after the VIP", a)
	}
	for _, c := range guard.Conflicts {
		if c.Stranger {
			hint := "find the machine with that MAC and remove the address there; if it is a router or a firewall, turn its proxy ARP off"
			if slices.Contains(guard.Disputed, c.VIP) {
				hint += fmt.Sprintf(". skein does not use the address until then; to take it anyway: `skein vip move %s %s --yes`", c.VIP, view.Placements[c.VIP].Node)
			}
			as.Add(fact.AddressConflict, c.Address.String(), hint, "address conflict: a host outside the cluster uses a VIP: %v", c)
		}
	}
	if f.Cluster.Leadership().Get().Self {
		flapping := f.judged.Get().flapping
		for _, name := range slices.Sorted(maps.Keys(flapping)) {
			if _, member := view.Node(name); !member {
				continue // It was removed meanwhile.
			}
			as.Add(fact.NodeFlapping, name, "check `journalctl -u skein -u skein-guard` on that host", "%s is flapping (%d failures within %v): it gets VIPs only as a last resort until %s",
				name, fitness.FlapLosses, fitness.FlapWindow, flapping[name].Format(time.TimeOnly))
		}
	}
}

// vrrpAuthAlarms is about routers whose advertisements fail authentication, or the check of the
// TTL.
func vrrpAuthAlarms(as *fact.Set, guard vip.State) {
	for _, name := range slices.Sorted(maps.Keys(guard.Routers)) {
		if why := guard.Routers[name].AuthFailure; why != "" {
			as.Add(fact.VRRPAuthFailed, name, "write the same `password` or `auth_hmac` into the vrrp block as the other router has. With auth_hmac, both may hold the address until then",
				"vip %s: VRRP authentication fails: %s", name, why)
		}
		if why := guard.Routers[name].BadTTL; why != "" {
			as.Add(fact.VRRPBadTTL, name, "delete `unicast_ttl` from keepalived's configuration, and put both hosts on one network. Until then both may hold the address",
				"vip %s: a router of its VRRP group is ignored: %s", name, why)
		}
	}
}

// reportPair describes how the guard would do without a majority.
func reportPair(p *vip.Standing) *document.PairReport {
	if p == nil {
		return nil
	}
	r := &document.PairReport{Apart: p.Apart, Reaches: p.Reaches, Pings: p.Pings, Limited: p.Limited, Generation: p.Generation}
	for _, t := range p.Tiebreak {
		r.Tiebreak = append(r.Tiebreak, document.TieReport{Address: t.Addr, Up: t.Up})
	}
	return r
}

func guardDownHint() string {
	switch {
	case sandbox.CheckNetworkRights() != nil:
		return sandbox.Advice("start the agent as root, or with CAP_NET_RAW and CAP_NET_ADMIN")
	case sandbox.MainProcess():
		return "check the container's log"
	}
	return "check `systemctl status skein-guard` on that host, or guard.log in its data_dir"
}
