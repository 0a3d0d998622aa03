package drain

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// forwardings returns where this node forwards packets of connections that it does not have.
//
// The nodes that have connections to a VIP form a ring in the order of their names, and each
// forwards to the one before it. So a packet finds its connection wherever it arrives, and the
// nodes agree on the order without the log. A node that joins changes only the last hop of the
// packets that it forwards, so none is lost while the others learn of it.
//
// With a grace period a standby has its rules too, because an nftables commit is slower than a
// failover. The active node has none while no other node has connections.
func (d *Drainer) forwardings(v *state.View, guard vip.State) (hands []vip.Hand) {
	if v.Config == nil {
		return nil
	}
	ring, returnsUnknown := predecessors(d.Node, guard), d.returnsUnknown(v.Config)
	for _, p := range v.SortedPlacements() {
		c := v.Config.VIP(p.VIP)
		link, linked := guard.Interfaces[p.VIP]
		// Until the shares are known, the previous agent's director may steer a spread VIP.
		if c == nil || !linked || c.Spread && d.shares.Get() == nil {
			continue
		}
		grace := v.Config.GraceOf(c) > 0
		switchover := p.Node == d.Node && p.Drain > 0
		hand := vip.Hand{
			Link: link.Name, Holder: p.Node, Standby: !hasConnections(guard, p.VIP),
			OnlyFrontends: grace && !switchover && d.endsOtherDaemons(v.Config, p.VIP),
		}
		if w := guard.WithoutMajority; w != nil && w.Apart { // Any node may be the next holder.
			hand.Holder = cmp.Or(vipstate.LoneHolder(guard, d.Node, p.VIP), d.Node)
		}
		if hand.Standby && hand.Holder != d.Node && !grace {
			continue
		}
		for _, name := range ring {
			addHop(&hand, c, v, name, guard.Peers[name])
		}
		if hand.Hops == 0 {
			continue
		}
		if returnsUnknown(c, link.Name) {
			hand.Hops++
		}
		for _, a := range c.Addresses {
			hand.Address = a.Addr()
			hands = append(hands, hand)
		}
	}
	return hands
}

// nextNodes returns the peer that hands lead to, for each VIP that has connections on the node self.
func nextNodes(self string, v *state.View, guard vip.State, hands []vip.Hand) map[string]string {
	inUse := map[netip.Addr]bool{}
	for _, hand := range hands {
		if !hand.Standby {
			inUse[hand.Address] = true
		}
	}
	if len(inUse) == 0 {
		return nil
	}
	next, ring := map[string]string{}, predecessors(self, guard)
	for _, c := range v.Config.VIPs {
		var hand vip.Hand
		for i := 0; i < len(ring) && hand.Hops == 0 && inUse[c.Addresses[0].Addr()]; i++ {
			next[c.Name] = ring[i]
			addHop(&hand, c, v, ring[i], guard.Peers[ring[i]])
		}
	}
	return next
}

// predecessors returns the peers in the order in which a packet from the node self visits them.
func predecessors(self string, guard vip.State) []string {
	names := slices.Sorted(maps.Keys(guard.Peers))
	at, _ := slices.BinarySearch(names, self)
	ring := slices.Concat(names[at:], names[:at])
	slices.Reverse(ring)
	return ring
}

// addHop counts a peer in hand if it has connections to c and can be reached. The first such peer
// gets the packets.
func addHop(hand *vip.Hand, c *config.VIP, v *state.View, name string, peer vip.PeerState) {
	if !peerHasConnections(peer, c.Name) {
		return
	}
	var next vip.Hand
	if c.Routed() {
		node, _ := v.Node(name)
		next.Node = node.Advertise.Addr()
	} else if mac, err := net.ParseMAC(peer.MACs[c.Name]); err == nil {
		next.To = mac
	}
	if next.To == nil && !next.Node.IsValid() {
		return
	}
	if hand.Hops == 0 {
		hand.To, hand.Node = next.To, next.Node
	}
	hand.Hops++
}

// hasConnections reports whether this node's connections to a VIP are to be kept.
func hasConnections(guard vip.State, name string) bool {
	_, held := guard.Held[name]
	_, parked := guard.Parked[name]
	return held || parked || slices.Contains(guard.Retained, name)
}

// peerHasConnections is hasConnections for a peer.
func peerHasConnections(p vip.PeerState, name string) bool {
	switch {
	case slices.Contains(p.Abandoned, name):
		return false
	case slices.Contains(p.Awaited, name), slices.Contains(p.Parked, name):
		return true
	}
	return !vipstate.Gone(p) && slices.Contains(p.Held, name)
}
