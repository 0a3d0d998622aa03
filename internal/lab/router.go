package lab

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Routed and Routed6 are on no segment of a World. Their addresses are for routes.
var (
	Routed  = netip.MustParsePrefix("198.19.0.0/24")
	Routed6 = netip.MustParsePrefix("2001:2:0:ffff::/64")
)

// Router connects the world's own switch, rack 0, with further racks. Rack n has a switch of its
// own, and the subnets 198.18.n.0/24 and 2001:2:0:n::/64. The router shares flows between equal
// routes by addresses and ports. Cuts and partitions only affect hosts of one rack.
type Router struct {
	*Host
	bridges []netlink.Link
	placed  map[string]int // The world's mu guards it.
	daemons []*Process
}

// AddRouter adds the default gateway of all hosts that are added later, and racks 1 to racks.
func (w *World) AddRouter(name string, racks int) (*Router, error) {
	h, err := w.AddHost(name)
	if err != nil {
		return nil, err
	}
	r := &Router{Host: h, bridges: []netlink.Link{w.bridge}, placed: map[string]int{}}
	for rack := 1; rack <= racks; rack++ {
		iface := fmt.Sprintf("rack%d", rack)
		s, err := w.AddSegment(iface, netip.PrefixFrom(inRack(Subnet.Addr(), rack), Subnet.Bits()))
		if err != nil {
			return nil, err
		}
		r.bridges = append(r.bridges, s.bridge)
		if _, err := s.Attach(h, iface); err != nil {
			return nil, err
		}
		link, err := h.ns().links.LinkByName(iface)
		if err == nil {
			err = h.ns().links.AddrAdd(link, addrOf(netip.PrefixFrom(r.Gateway6(rack), Subnet6.Bits())))
		}
		if err != nil {
			return nil, fmt.Errorf("give %s an IPv6 address in %s: %w", name, iface, err)
		}
	}
	w.mu.Lock()
	w.router = r
	w.mu.Unlock()
	return r, errors.Join(
		h.Sysctl("net.ipv4.ip_forward", "1"), h.Sysctl("net.ipv6.conf.all.forwarding", "1"),
		h.Sysctl("net.ipv4.fib_multipath_hash_policy", "1"), h.Sysctl("net.ipv6.fib_multipath_hash_policy", "1"))
}

// Place puts the host with that name into a rack, when it is added. Other hosts are in rack 0.
func (r *Router) Place(host string, rack int) {
	r.world.mu.Lock()
	defer r.world.mu.Unlock()
	r.placed[host] = rack
}

// Gateway returns the router's IPv4 address in a rack.
func (r *Router) Gateway(rack int) netip.Addr { return inRack(r.Addr, rack) }

// Gateway6 returns its IPv6 address there.
func (r *Router) Gateway6(rack int) netip.Addr { return sixth(r.Gateway(rack)) }

// Rack returns the number of the host's rack.
func (h *Host) Rack() int { return int(h.Addr.As4()[2]) }

func inRack(a netip.Addr, rack int) netip.Addr {
	b := a.As4()
	b[2] = byte(rack)
	return netip.AddrFrom4(b)
}

// NextHops returns the sorted names of the hosts to which the router's kernel sends packets for a.
func (r *Router) NextHops(a netip.Addr) (hosts []string) {
	routes, _ := r.ns().links.RouteGetWithOptions(a.AsSlice(), &netlink.RouteGetOptions{FIBMatch: true})
	for _, route := range routes {
		if route.Type != unix.RTN_UNICAST {
			continue
		}
		for _, hop := range append(route.MultiPath, &netlink.NexthopInfo{Gw: route.Gw}) {
			gateway, _ := netip.AddrFromSlice(hop.Gw)
			for _, h := range r.world.Hosts() {
				if h.Addr == gateway.Unmap() || h.Addr6 == gateway {
					hosts = append(hosts, h.Name)
				}
			}
		}
	}
	slices.Sort(hosts)
	return hosts
}
