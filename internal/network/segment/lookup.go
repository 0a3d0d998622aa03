package segment

import (
	"net"
	"net/netip"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/netdump"
)

// maxLookups bounds the routes that a Host remembers.
const maxLookups = 100_000

// Route is the entry of a routing table that the kernel chooses for a destination.
type Route struct {
	Bits   int        // of its destination network
	Via    netip.Addr // invalid if the destination is on the link, or behind several routers
	Metric int
	Main   bool // It is in the main table.
	OfVIP  bool // It is an `ip_route`.
	Local  bool // The destination is this host.
}

type lookup struct{ from, to netip.Addr }

// RouteTo returns the route of packets from one of this host's addresses, or nil if there is none.
// It sends no packet.
func (h *Host) RouteTo(to, from netip.Addr) *Route {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropOutdated()
	r, known := h.lookups[lookup{from, to}]
	if known {
		return r
	}
	r = lookUp(to, from)
	if r == nil { // The kernel refuses a source that the host does not have at this moment.
		r = lookUp(to, netip.Addr{})
	}
	if len(h.lookups) < maxLookups {
		h.lookups[lookup{from, to}] = r
	}
	return r
}

func lookUp(to, from netip.Addr) *Route {
	f, found := netdump.RouteTo(to, from)
	if !found {
		return nil
	}
	r := &Route{Metric: f.Priority, Main: f.Table == unix.RT_TABLE_MAIN, OfVIP: f.Protocol == vipRouteProtocol, Local: f.Type == unix.RTN_LOCAL}
	if f.Dst != nil {
		r.Bits, _ = f.Dst.Mask.Size()
	}
	via, _ := netip.AddrFromSlice(f.Gw)
	r.Via = via.Unmap()
	return r
}

// Subnets returns the addresses of an interface with their lengths, or those of all interfaces for
// "". The caller must not change the result.
func (h *Host) Subnets(name string) []netip.Prefix {
	if name == "" {
		return h.subnetsOf(0)
	}
	i := h.findInterface(func(i net.Interface) bool { return i.Name == name })
	if i.Index == 0 {
		return nil
	}
	return h.subnetsOf(i.Index)
}
