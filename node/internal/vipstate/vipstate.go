// Package vipstate answers questions about VIPs and peers that several parts of a node ask.
package vipstate

import (
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Gone reports whether a peer's agent no longer runs, according to its own guard or to a majority.
// A peer that was never heard is not gone.
func Gone(p vip.PeerState) bool { return p.ConfirmedDead || p.Age >= 0 && !p.AgentAlive }

// Answers reports whether the host of a guard answers for a VIP. In a VRRP group, a backup does
// not.
func Answers(guard vip.State, name string) bool {
	_, held := guard.Held[name]
	router, grouped := guard.Routers[name]
	return held && (!grouped || router.State == "active")
}

// LoneHolder returns the node that holds a VIP without a majority, or "". No placement names it.
func LoneHolder(guard vip.State, self, name string) string {
	if guard.Held[name].Alone {
		return self
	}
	for node, p := range guard.Peers {
		if p.Alive && p.Alone && slices.Contains(p.Held, name) {
			return node
		}
	}
	return ""
}

// MayBeOutvoted reports whether a VIP is held without a majority while one may exist elsewhere. Of
// two members, neither is a majority.
func MayBeOutvoted(guard vip.State, name string) bool {
	return guard.Held[name].Alone && len(guard.Peers) > 1
}

// Addresses returns the addresses of the VIP with that name, if view has it.
func Addresses(view *state.View, name string) (addrs []netip.Addr) {
	if view.Config == nil {
		return nil
	}
	if c := view.Config.VIP(name); c != nil {
		for _, a := range c.Addresses {
			addrs = append(addrs, a.Addr())
		}
	}
	return addrs
}

// Clients is what a frontend has counted on a node.
type Clients struct {
	Connections uint64 // It includes UDP flows.
	Requests    uint64
}

// OtherBalancers returns the names of the balancers in view, except for self.
func OtherBalancers(view *state.View, self string) (names []string) {
	for _, n := range view.Nodes {
		if n.Role == state.Balancer && n.Name != self {
			names = append(names, n.Name)
		}
	}
	return names
}

// HasProvider reports whether a provider moves the addresses of the VIP with that name.
func HasProvider(view *state.View, name string) bool {
	if view.Config == nil {
		return false
	}
	c := view.Config.VIP(name)
	return c != nil && c.Provider != nil
}
