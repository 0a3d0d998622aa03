package state

import "github.com/skeinlb/skein/internal/base/rank"

// Objection returns why a node should take no new connections of a VIP that several nodes serve,
// or "". A lack of servers counts only if the VIP's holder does not have it too, and a
// defect of its rank only if another node is better.
func Objection(v *View, health map[string]NodeHealth, vip, node string) string {
	u := &unit{vips: []string{vip}}
	h, holder := health[node], health[v.Placements[vip].Node]
	unrouted := h.Rank.Level(rank.NoRouter, u.vips) > 0
	switch {
	case isDrained(v, node):
		return "it is drained"
	case h.Stopping:
		return "it is stopping"
	case !h.Fit:
		return "it is not fit"
	case h.HostUnfit:
		return "a check of its host fails"
	case unrouted && Outranked(v, health, vip, node, rank.NoRouter):
		return "it " + rank.NoRouter.String()
	case u.unable(h) && !unrouted:
		return "it cannot hold the address"
	case u.blocked(h):
		return "it cannot open a port at the address"
	case h.Failed > holder.Failed:
		return "it has refused the configuration"
	case u.short(h) && !u.short(holder), u.servesLess(v, h, holder):
		return "it sees too few healthy servers"
	}
	// A missing session is no objection: its router sends the flows to the other nodes.
	for _, kind := range []rank.Kind{rank.PortClosed, rank.FamilyMissing, rank.SourceFails, rank.PacketLoss} {
		if Outranked(v, health, vip, node, kind) {
			return "it " + kind.String()
		}
	}
	return ""
}
