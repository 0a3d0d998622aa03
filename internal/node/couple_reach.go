package node

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/internal/segment"
	"github.com/skeinlb/skein/internal/vipstate"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// reachPoll is how often the hosts around are asked.
const reachPoll = time.Second

// coupleReach: the networks of the VIPs -> how much of the world reaches them at this node. The leader compares.
func (n *Node) coupleReach(ctx context.Context) {
	var look segment.Watch
	defer look.Close()
	alone := 0 // looks at which no other node was heard that should have been
	for {
		view, seen := n.machine.Views().Get(), n.guard.State().Get()
		now := look.Look(time.Now(), networks(view, seen))
		if alone++; !others(view, seen) || !slices.ContainsFunc(slices.Collect(maps.Values(now)), func(r segment.Reach) bool { return r.Alone }) {
			alone = 0
		}
		for name, r := range now {
			if r.Alone && alone >= aloneLooks {
				r.Lost = fmt.Sprintf("this node does not receive anything from the other nodes on the network of %s any more", seen.Interfaces[name].Name)
				now[name] = r
			}
		}
		if was := n.reach.Get(); !maps.Equal(was, now) {
			n.reach.Set(now)
			for _, name := range slices.Sorted(maps.Keys(now)) {
				if why := now[name].Lost; why != was[name].Lost {
					n.log.Warn("clients may not reach an address on this host", "vip", name, "why", why, "before", was[name].Lost)
				}
			}
		}
		select {
		case <-watch.Again(reachPoll):
		case <-ctx.Done():
			return
		}
	}
}

// aloneLooks is for how long another node has to be there and not be heard: one that has just started greets a moment later.
const aloneLooks = 4

// others reports whether another balancer runs, as its heartbeats say.
func others(v *state.View, seen vip.State) bool {
	return slices.ContainsFunc(v.Nodes, func(m state.Node) bool {
		p := seen.Peers[m.Name]
		return m.Role == state.Balancer && p.Alive && p.AgentAlive
	})
}

// networks are the VIPs with the interfaces that the guard has found for them.
func networks(v *state.View, seen vip.State) (vips []segment.VIP) {
	if v.Config == nil {
		return nil
	}
	for _, c := range v.Config.VIPs {
		link, linked := seen.Interfaces[c.Name]
		if !linked || len(c.Addresses) == 0 {
			continue
		}
		var addrs []netip.Addr
		for _, a := range c.Addresses {
			addrs = append(addrs, a.Addr())
		}
		vips = append(vips, segment.VIP{Name: c.Name, Interface: link.Name, Addresses: addrs})
	}
	return vips
}

// reachOf is what is said of it to the leader.
func reachOf(found map[string]segment.Reach) map[string]state.Reach {
	said := map[string]state.Reach{}
	for name, r := range found {
		if r.Known {
			said[name] = state.Reach{Known: true, Gateways: r.Gateways, Nodes: r.Nodes, Hosts: r.Hosts}
		}
	}
	return said
}

// reachMost is how many VIPs are named in gossip that are not as most are.
const reachMost = 6

// packReach makes it short for gossip: what most VIPs have is said once, under no name.
func packReach(said map[string]state.Reach) map[string]state.Reach {
	if len(said) == 0 {
		return nil
	}
	count := map[state.Reach]int{}
	var most state.Reach
	for _, name := range slices.Sorted(maps.Keys(said)) {
		r := said[name]
		if count[r]++; count[r] > count[most] {
			most = r
		}
	}
	packed := map[string]state.Reach{"": most}
	for _, name := range slices.Sorted(maps.Keys(said)) {
		if r := said[name]; r != most && len(packed) <= reachMost {
			packed[name] = r
		}
	}
	return packed
}

// unpackReach is the inverse, for the VIPs of v. A VIP that the node has not looked at yet has what most of its others have.
func unpackReach(packed map[string]state.Reach, v *state.View) map[string]state.Reach {
	if len(packed) == 0 {
		return nil
	}
	said := map[string]state.Reach{}
	for _, name := range v.Scope.VIPs {
		r, ok := packed[name]
		if !ok {
			r = packed[""]
		}
		r.Known = true
		said[name] = r
	}
	return said
}

// cutAlarms name the VIPs that clients reach here no more as they did.
func cutAlarms(node string, v *state.View, held map[string]vip.Holding, found map[string]segment.Reach) (as []api.Alarm) {
	for _, name := range slices.Sorted(maps.Keys(found)) {
		why := found[name].Lost
		if why == "" {
			continue
		}
		a := api.Alarm{
			Code: "address_unreachable", Subject: name, Severity: api.Warning, Node: node, What: fmt.Sprintf("clients may not reach vip %s on this host: %s", name, why),
			Hint: "correct this host's network; the address moves to a node with a better connection, if there is one",
		}
		if _, here := held[name]; here {
			a.Severity, a.What = api.Critical, fmt.Sprintf("vip %s (%s) is held here, and clients may not reach it: %s", name, text(vipstate.Addresses(v, name)), why)
		}
		as = append(as, a)
	}
	return as
}

func text(addrs []netip.Addr) string {
	var s []string
	for _, a := range addrs {
		s = append(s, a.String())
	}
	return strings.Join(s, ", ")
}
