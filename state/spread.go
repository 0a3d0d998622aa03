package state

// Objection returns why a node should take no new connections of a VIP that several nodes serve,
// or "". A lack of servers counts only if the VIP's holder does not have it too.
func Objection(v *View, health map[string]NodeHealth, vip, node string) string {
	u := &unit{vips: []string{vip}}
	h, holder := health[node], health[v.Placements[vip].Node]
	switch {
	case isDrained(v, node):
		return "it is drained"
	case h.Stopping:
		return "it is stopping"
	case !h.Fit:
		return "it is not fit"
	case h.HostUnfit:
		return "a check of its host fails"
	case u.unable(h):
		return "it cannot hold the address"
	case u.blocked(h):
		return "it cannot open a port at the address"
	case h.Failed > holder.Failed:
		return "it has refused the configuration"
	case u.short(h) && !u.short(holder), u.bare(v, h) && !u.bare(v, holder):
		return "it sees too few healthy servers"
	}
	return ""
}
