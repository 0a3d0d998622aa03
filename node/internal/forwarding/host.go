package forwarding

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/netdump"
	"github.com/skeinlb/skein/state"
)

// kernelHost answers compile's questions by netlink. It is used for one pass.
type kernelHost struct {
	links     map[int]netlink.Link
	addresses map[netip.Addr]int // It has the index of the interface.
	vipLinks  map[netip.Addr]string
	nodes     map[netip.Addr]string // It has the addresses of the cluster's balancers.
	routes    map[netip.Addr]route
	subnets   map[netip.Addr]netip.Prefix // They are those of the addresses.
	routers   map[bool]bool               // It has the results of isRouter, by Is4.
}

// newKernelHost reads the interfaces. If that fails, the later questions fail with their reasons.
func newKernelHost() *kernelHost {
	h := &kernelHost{
		links: map[int]netlink.Link{}, addresses: map[netip.Addr]int{}, vipLinks: map[netip.Addr]string{},
		nodes: map[netip.Addr]string{}, routes: map[netip.Addr]route{},
		subnets: map[netip.Addr]netip.Prefix{}, routers: map[bool]bool{},
	}
	links, _ := netdump.Links(nil)
	for _, l := range links {
		h.links[l.Attrs().Index] = l
	}
	addresses, _ := netdump.Addresses(nil, nil, netlink.FAMILY_ALL)
	for _, a := range addresses {
		if addr, ok := netip.AddrFromSlice(a.IP); ok {
			h.addresses[addr.Unmap()] = a.LinkIndex
			bits, _ := a.Mask.Size()
			h.subnets[addr.Unmap()] = netip.PrefixFrom(addr.Unmap(), bits).Masked()
		}
	}
	return h
}

func (h *kernelHost) addCluster(v *state.View, at places) {
	for _, n := range v.Nodes {
		if n.Role == state.Balancer {
			h.nodes[n.Advertise.Addr()] = n.Name
		}
	}
	if v.Config == nil {
		return
	}
	for _, c := range v.Config.VIPs {
		for _, a := range c.Addresses {
			h.vipLinks[a.Addr()] = at.interfaces[c.Name]
		}
	}
}

// gone reports whether an interface no longer exists.
func (h *kernelHost) gone(index int) bool {
	if h.links[index] != nil {
		return false
	}
	_, err := netlink.LinkByIndex(index) // The list is incomplete if it changed while it was read.
	return err != nil
}

func (h *kernelHost) ethernet(index int) bool {
	l := h.links[index]
	return l != nil && l.Attrs().EncapType == "ether" && l.Type() != "dummy"
}

// entrances implements host.
func (h *kernelHost) entrances(addr netip.Addr, v *config.VIP) (found map[int]int, usual int) {
	found = map[int]int{}
	for index, l := range h.links {
		name := l.Attrs().Name
		if !h.ethernet(index) || v != nil && v.Routed() {
			continue
		}
		if v == nil && index == h.addresses[addr] || v != nil && (name == h.vipLinks[addr] || name == v.Interface) {
			found[index], usual = index, index
		}
	}
	for index, l := range h.links { // The guard's interface with the virtual MAC has no routes.
		if at := l.Attrs(); usual != 0 && v != nil && v.RouterID != 0 && l.Type() == "macvlan" && at.ParentIndex == usual &&
			bytes.HasPrefix(at.HardwareAddr, []byte{0, 0, 0x5e}) {
			found[index] = usual
		}
	}
	if usual != 0 {
		return found, usual
	}
	// Routers send the address here by any interface, or the guard has not reported its own yet.
	for own, index := range h.addresses {
		if own.IsGlobalUnicast() && h.ethernet(index) && (v == nil || v.Routed()) {
			found[index] = index
		}
	}
	for _, to := range []netip.Addr{addr, farAway(addr)} {
		if r := h.routeTo(to); r.err == nil {
			found[r.link] = r.link
			return found, r.link
		}
	}
	if len(found) > 0 {
		usual = slices.Min(slices.Collect(maps.Keys(found)))
	}
	return found, usual
}

// farAway returns an address for documentation, which only a default route covers. No packet is
// sent to it.
func farAway(family netip.Addr) netip.Addr {
	if family.Is4() {
		return netip.MustParseAddr("203.0.113.255")
	}
	return netip.MustParseAddr("2001:db8:ffff:ffff::1")
}

// routeTo implements host.
func (h *kernelHost) routeTo(addr netip.Addr) route {
	r, known := h.routes[addr]
	if known {
		return r
	}
	found, err := netlink.RouteGet(net.IP(addr.AsSlice()))
	switch {
	case h.nodes[addr] != "":
		r.err = fmt.Errorf("%v is the address of node %s", addr, h.nodes[addr])
	case err != nil || len(found) == 0:
		r.err = fmt.Errorf("this host has no route to %v", addr)
	case found[0].Type == unix.RTN_LOCAL:
		r.err = fmt.Errorf("%v is an address of this host", addr)
	case !h.ethernet(found[0].LinkIndex):
		r.err = fmt.Errorf("the route to %v leads through an interface without Ethernet", addr)
	default:
		r.link, r.routed = found[0].LinkIndex, found[0].Gw != nil || found[0].Via != nil
		source, _ := netip.AddrFromSlice(found[0].Src)
		r.source = source.Unmap()
	}
	h.routes[addr] = r
	return r
}

// isRouter implements host.
func (h *kernelHost) isRouter(family netip.Addr) bool {
	is, known := h.routers[family.Is4()]
	if !known {
		file := "/proc/sys/net/ipv6/conf/all/forwarding"
		if family.Is4() {
			file = "/proc/sys/net/ipv4/ip_forward"
		}
		text, _ := os.ReadFile(file) // A kernel without IPv6 has no such file.
		is = bytes.HasPrefix(text, []byte("1"))
		h.routers[family.Is4()] = is
	}
	return is
}

// networks returns the subnets of the host's own addresses that are on exactly one interface.
func (h *kernelHost) networks() map[netip.Prefix]uint32 {
	links := map[netip.Prefix]uint32{}
	for addr, subnet := range h.subnets {
		index := uint32(h.addresses[addr])
		if _, virtual := h.vipLinks[addr]; virtual || !subnet.IsValid() || !addr.IsGlobalUnicast() {
			continue
		}
		if other, known := links[subnet]; known && other != index || !h.ethernet(int(index)) {
			index = 0
		}
		links[subnet] = index
	}
	maps.DeleteFunc(links, func(_ netip.Prefix, index uint32) bool { return index == 0 })
	return links
}

// mtus returns the MTU of each Ethernet interface.
func (h *kernelHost) mtus() map[uint32]uint32 {
	mtus := map[uint32]uint32{}
	for index, l := range h.links {
		if h.ethernet(index) {
			mtus[uint32(index)] = uint32(l.Attrs().MTU)
		}
	}
	return mtus
}

// leadsTo implements host. Without FIBMatch, IPv4 would take any address for a neighbour.
func (*kernelHost) leadsTo(link int, addr netip.Addr) bool {
	routes, err := netlink.RouteGetWithOptions(addr.AsSlice(), &netlink.RouteGetOptions{OifIndex: link, FIBMatch: true})
	return err == nil && len(routes) > 0
}
