package drain

import (
	"net/netip"
	"slices"
	"sync"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// A group of VIPs may be a NAT gateway: one is the router of some machines, and the host translates
// their connections to another. After a move those machines send to the new holder, whose
// connection tracking picks the connections up, as with keepalived. The previous holder would see
// only one direction, and reset them. So it disowns them, and the holder gets their packets back.
// A packet that arrives before its rules are in place still causes a reset.

// gateways has what finds those connections. Any goroutine may use it.
type gateways struct {
	outer watch.Value[map[netip.Addr]outerAddress]
	used  sync.Map // the addresses for which isTransit has found one since they were held here
}

// outerAddress is an address to which a gateway may translate.
type outerAddress struct {
	vip   string
	inner []netip.Prefix
}

// innerSubnets returns the subnets in which the group of c has its other VIPs, without those of c.
func innerSubnets(all *config.Config, c *config.VIP) (inner []netip.Prefix) {
	if c.Group == "" {
		return nil
	}
	for _, other := range all.VIPs {
		if other.Group != c.Group || other.Routed() {
			continue
		}
		for _, p := range other.Addresses {
			if !p.IsSingleIP() && !slices.Contains(inner, p.Masked()) {
				inner = append(inner, p.Masked())
			}
		}
	}
	return slices.DeleteFunc(inner, func(p netip.Prefix) bool { return slices.ContainsFunc(c.Addresses, p.Overlaps) })
}

// followGateways lists the addresses that may belong to a gateway.
func (d *Drainer) followGateways(all *config.Config) {
	outer := map[netip.Addr]outerAddress{}
	for _, c := range all.VIPs {
		inner := innerSubnets(all, c)
		if len(inner) == 0 || c.Spread || c.Routed() {
			continue
		}
		left := d.hasLeft(c.Name)
		for _, p := range c.Addresses {
			outer[p.Addr()] = outerAddress{c.Name, inner}
			if !left {
				d.gateways.used.Delete(p.Addr())
			}
		}
	}
	d.gateways.outer.Set(outer)
}

// hasLeft reports whether a VIP has left this node, or is about to. It reads the newest state, so
// that the rules and the count agree at the moment of a move.
func (d *Drainer) hasLeft(name string) bool {
	_, held := d.Guard.State().Get().Held[name]
	return !held || d.Views.Get().Placements[name].Node != d.Node
}

// isTransit reports whether a connection that this host translates passes through the new holder.
func (d *Drainer) isTransit(at, behind netip.Addr) bool {
	outer, known := d.gateways.outer.Get()[at]
	if !known || d.Network == nil || !d.hasLeft(outer.vip) {
		return false
	}
	r := d.Network.RouteTo(behind, netip.Addr{})
	if r != nil && r.Local {
		return false
	}
	transit := anyContains(outer.inner, behind) || r != nil && anyContains(outer.inner, r.Via)
	if transit {
		d.gateways.used.LoadOrStore(at, nil)
	}
	return transit
}

// hadTransit reports whether a connection of one of addrs has passed to the new holder.
func (g *gateways) hadTransit(addrs []netip.Addr) bool {
	return slices.ContainsFunc(addrs, func(a netip.Addr) bool {
		_, found := g.used.Load(a)
		return found
	})
}

// returnsUnknown returns a test for the VIPs whose packets must come back to the first node if no
// other one has their connection. Usually the last node resets such a packet. That cannot work for
// a stranded connection, and must not happen to one through a gateway.
func (d *Drainer) returnsUnknown(all *config.Config) func(c *config.VIP, link string) bool {
	if d.Network == nil {
		return func(*config.VIP, string) bool { return false }
	}
	own := sync.OnceValue(func() ownSubnets { return d.ownSubnets(all, nil) })
	return func(c *config.VIP, link string) bool {
		if c.Routed() || c.Spread {
			return false
		}
		return len(innerSubnets(all, c)) > 0 || anyLeaves(own().routesOf(c, link))
	}
}
