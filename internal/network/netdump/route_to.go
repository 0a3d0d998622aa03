package netdump

import (
	"net/netip"

	"github.com/vishvananda/netlink"
)

// RouteTo returns the entry of a routing table that the kernel chooses for a packet, and whether
// there is one. from may be the zero value.
func RouteTo(to, from netip.Addr) (netlink.Route, bool) {
	found, err := netlink.RouteGetWithOptions(to.AsSlice(), &netlink.RouteGetOptions{SrcAddr: from.AsSlice(), FIBMatch: true})
	if err != nil || len(found) == 0 {
		return netlink.Route{}, false
	}
	return found[0], true
}
