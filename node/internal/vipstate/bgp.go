package vipstate

import (
	"net/netip"
	"slices"
)

// Routers is the state of a node's BGP sessions. It is sent by gossip.
type Routers struct {
	// The node can announce addresses of these families.
	IPv4 bool `json:"4,omitempty"`
	IPv6 bool `json:"6,omitempty"`

	// So many sessions of each family are down.
	Down4 int `json:"d4,omitempty"`
	Down6 int `json:"d6,omitempty"`

	Silent bool `json:"s,omitempty"` // A router is late, so its session may be about to end.
	Cut    bool `json:"c,omitempty"` // The paths to all routers have failed.
}

// Count returns how many of the addresses can be announced.
func (r Routers) Count(addrs []netip.Prefix) (n int) {
	for _, a := range addrs {
		if a.Addr().Is4() && r.IPv4 || a.Addr().Is6() && r.IPv6 {
			n++
		}
	}
	return n
}

// Missing returns how many sessions of the addresses' families are down.
func (r Routers) Missing(addrs []netip.Prefix) (n int) {
	if slices.ContainsFunc(addrs, func(a netip.Prefix) bool { return a.Addr().Is4() }) {
		n += r.Down4
	}
	if slices.ContainsFunc(addrs, func(a netip.Prefix) bool { return a.Addr().Is6() }) {
		n += r.Down6
	}
	return n
}

// BGPReport is what the nodes gossip to agree on the order of a change, and on a MED.
type BGPReport struct {
	Settings uint32 `json:"id,omitempty"` // The checksum of the session settings that Phase is about.
	Phase    Phase  `json:"p,omitempty"`

	// Lost has a bit for each node of View.Nodes that has recently left routes behind at a router.
	Lost uint64 `json:"l,omitempty"`
}

// Phase is how far a node is with new settings of its BGP sessions.
type Phase int

// The phases. Their numbers are sent by gossip.
const (
	Unaffected Phase = iota // The settings have ended no session that was established.
	Waiting                 // It keeps the former sessions until its turn.
	Trying                  // It restarts its sessions.
	Failed                  // They have not returned.
	Succeeded               // They have returned.
)
