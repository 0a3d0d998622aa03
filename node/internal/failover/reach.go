package failover

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/network/segment"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// reachPoll is how often the neighbours are probed.
const reachPoll = time.Second

// lookPause is the least time between two looks at the segment. A look sends up to five ARP frames.
// Switches count those by the second, so no second may get two looks, also after a late one.
const lookPause = reachPoll + 50*time.Millisecond

// watchReach finds out how well clients reach each VIP at this node. The leader compares the nodes.
func (f *Controller) watchReach(ctx context.Context) {
	var poll watch.Timer
	var look segment.Watch
	defer look.Close()
	for {
		view, guard := f.Views.Get(), f.Guard.State().Get()
		var counted map[string]bool
		if slices.ContainsFunc(view.Scope.VIPs, func(name string) bool { return f.reach.Get()[name].Nodes == 0 }) {
			counted = f.countedByPeers(view)
		}
		now := look.Look(time.Now(), networks(view, guard, counted))
		for name, r := range now {
			if r.Alone && f.contacts.Get()[guard.Interfaces[name].Name].isolated && peerBalancerRuns(view, guard) {
				r.Lost = fmt.Sprintf("this node no longer receives anything from its peers on the network of %s", guard.Interfaces[name].Name)
				now[name] = r
			}
		}
		if was := f.reach.Get(); !maps.Equal(was, now) {
			f.reach.Set(now)
			for _, name := range slices.Sorted(maps.Keys(now)) {
				if why := now[name].Lost; why != was[name].Lost {
					f.Log.Debug("clients may not reach an address on this host", "vip", name, "why", why, "before", was[name].Lost)
				}
			}
		}
		next := poll.Within(reachPoll) // Two calm looks in a second are fewer frames than another one.
		if !look.Calm() {
			next = time.After(lookPause)
		}
		if !watch.Next(ctx, next) {
			return
		}
	}
}

// peerBalancerRuns reports whether heartbeats of another balancer arrive.
func peerBalancerRuns(v *state.View, guard vip.State) bool {
	return slices.ContainsFunc(v.Nodes, func(m state.Node) bool {
		p := guard.Peers[m.Name]
		return m.Role == state.Balancer && p.Alive && p.AgentAlive
	})
}

// countedByPeers returns the VIPs for which another node reports a number of hosts.
func (f *Controller) countedByPeers(v *state.View) map[string]bool {
	counted := map[string]bool{}
	for _, m := range f.Cluster.Members().Get() {
		if !m.Alive || m.Name == f.Node.Name {
			continue
		}
		for name, r := range unpackReach(ReadSummary(m.Meta).Reach, v) {
			counted[name] = counted[name] || r.Hosts > 0
		}
	}
	return counted
}

// networks returns the VIPs with the interfaces that the guard has found for them.
func networks(v *state.View, guard vip.State, counted map[string]bool) (vips []segment.VIP) {
	if v.Config == nil {
		return nil
	}
	for _, c := range v.Config.VIPs {
		link, linked := guard.Interfaces[c.Name]
		if !linked || c.Routed() || len(c.Addresses) == 0 {
			continue
		}
		var addrs []netip.Addr
		for _, a := range c.Addresses {
			addrs = append(addrs, a.Addr())
		}
		vips = append(vips, segment.VIP{Name: c.Name, Interface: link.Name, Addresses: addrs, Compared: counted[c.Name]})
	}
	return vips
}

// combineReach converts the findings of watchReach and watchContact for a placement.
func (f *Controller) combineReach(ctx context.Context) {
	for {
		found, looked := f.reach.Watch()
		contacts, listened := f.contacts.Watch()
		interfaces := f.Guard.State().Get().Interfaces
		reach := map[string]state.Reach{}
		for name, link := range interfaces {
			r := contacts[link.Name].reported
			if probed := found[name]; probed.Known {
				r.Known, r.Gateways, r.Nodes, r.Hosts = true, probed.Gateways, probed.Nodes, probed.Hosts
			}
			if r != (state.Reach{}) {
				r.Early = !r.Known
				reach[name] = r
			}
		}
		if !maps.Equal(reach, f.gossipedReach.Get()) {
			f.gossipedReach.Set(reach)
		}
		if !watch.Next(ctx, nil, looked, listened) {
			return
		}
	}
}

// reachMost bounds the entries in gossip beside the most common value.
const reachMost = 6

// packReach shortens the findings for gossip: the most common value is sent once, without a name.
// Many exceptions are sent by value, under a key with one bit for each of vips. Released versions
// ignore such keys.
func packReach(reach map[string]state.Reach, vips []string) map[string]state.Reach {
	if len(reach) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(reach))
	count := map[state.Reach]int{}
	var most state.Reach
	for _, name := range names {
		r := reach[name]
		if count[r]++; count[r] > count[most] {
			most = r
		}
	}
	packed := map[string]state.Reach{"": most}
	names = slices.DeleteFunc(names, func(name string) bool { return reach[name] == most })
	byName := len(names) <= reachMost && len(strings.Join(names, "")) <= SummaryMax/6
	for _, key := range names {
		r := reach[key]
		if !byName {
			same := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return reach[name] != r })
			key = bitsPrefix(vips) + base64.StdEncoding.EncodeToString(toBits(same, vips))
		}
		if len(packed) <= reachMost {
			packed[key] = r
		}
	}
	return packed
}

func bitsPrefix(vips []string) string { return fmt.Sprintf("#%08x", checksum(vips)) }

// unpackReach reverses packReach for the VIPs of v. One that was not probed gets the common value.
func unpackReach(packed map[string]state.Reach, v *state.View) map[string]state.Reach {
	if len(packed) == 0 {
		return nil
	}
	reach, named := map[string]state.Reach{}, maps.Clone(packed)
	for key, r := range packed {
		if !strings.HasPrefix(key, "#") {
			continue
		}
		bits, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(key, bitsPrefix(v.Scope.VIPs)))
		if err != nil { // The sender has other VIPs, so the prefix is still there.
			return nil
		}
		for _, name := range fromBits(bits, v.Scope.VIPs) {
			named[name] = r
		}
	}
	for _, name := range v.Scope.VIPs {
		r, ok := named[name]
		if !ok {
			r = packed[""]
		}
		r.Known = !r.Early
		reach[name] = r
	}
	return reach
}

// unreachableAlarms returns an alarm for each VIP that fewer clients reach here than before.
func unreachableAlarms(v *state.View, held map[string]vip.Holding, found map[string]segment.Reach) (as fact.Set) {
	for _, name := range slices.Sorted(maps.Keys(found)) {
		why := found[name].Lost
		if why == "" {
			continue
		}
		a := fact.Fact{
			Kind: fact.AddressUnreachable, Subject: name, Mild: true, What: fmt.Sprintf("clients may not reach vip %s on this host: %s", name, why),
			Hint: "check this host's network; the VIP fails over to a node with better connectivity, if there is one",
		}
		if _, here := held[name]; here {
			a.Mild, a.What = false, fmt.Sprintf("vip %s (%s) is active here, but clients may not reach it: %s", name, joinAddresses(vipstate.Addresses(v, name)), why)
		}
		as = append(as, a)
	}
	return as
}

func joinAddresses(addrs []netip.Addr) string {
	var s []string
	for _, a := range addrs {
		s = append(s, a.String())
	}
	return strings.Join(s, ", ")
}

// WatchReach returns the findings by VIP, and a channel that is closed when they have changed.
func (f *Controller) WatchReach() (map[string]state.Reach, <-chan struct{}) {
	return f.gossipedReach.Watch()
}

// NetworkLost reports whether this host receives no frames of other nodes on the network of a VIP.
// Before that is certain, it is suspected.
func (f *Controller) NetworkLost(name string) (lost, suspected bool) {
	r := f.reach.Get()[name]
	return r.Known && r.Nodes == 0, r.Overdue
}
