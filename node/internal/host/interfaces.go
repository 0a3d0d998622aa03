package host

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// MissingInterfaces warns of each VIP whose interface this host lacks. That is no error, because
// the interface may come up later, or exist only on other hosts.
func MissingInterfaces(c *config.Config) (found config.Diagnostics) {
	for _, v := range c.VIPs {
		if !v.Routed() && LacksInterface(v.Interface) {
			found = append(found, config.Diagnostic{
				Severity: config.Warning, Pos: v.Pos, Line: c.SourceLine(v.Pos), Width: len("vip"),
				Summary: fmt.Sprintf("this host has no interface %q, so it cannot hold vip %q", v.Interface, v.Name),
				Hint:    "correct the name; `ip link` lists the interfaces",
			})
		}
	}
	return found
}

// LacksInterface reports whether a name is set, and is certainly not that of an interface.
func LacksInterface(name string) bool {
	if name == "" {
		return false
	}
	all, err := net.Interfaces()
	return err == nil && !slices.ContainsFunc(all, func(i net.Interface) bool { return i.Name == name })
}

// MissingSubnets warns of each VIP for which the guard would find no interface, because none is
// named and none is in the subnet of one of its addresses.
func MissingSubnets(c *config.Config, n *config.Node) config.Diagnostics {
	addrs, err := net.InterfaceAddrs()
	if err != nil || n.Interface != "" {
		return nil
	}
	var own []netip.Prefix
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			own = append(own, p)
		}
	}
	return missingSubnets(c, own)
}

func missingSubnets(c *config.Config, own []netip.Prefix) (found config.Diagnostics) {
	attached := func(a netip.Prefix) bool {
		return slices.ContainsFunc(own, func(p netip.Prefix) bool {
			everywhere := p.Addr().Is6() && p.Addr().IsLinkLocalUnicast()
			return !everywhere && !p.IsSingleIP() && p.Contains(a.Addr())
		})
	}
	for _, v := range c.VIPs {
		if v.Routed() || v.Interface != "" || slices.ContainsFunc(v.Addresses, attached) {
			continue
		}
		found = append(found, config.Diagnostic{
			Severity: config.Warning, Pos: v.Pos, Line: c.SourceLine(v.Pos), Width: len("vip"),
			Summary: fmt.Sprintf("this host has no interface in the subnet of %v, so it cannot hold vip %q", v.Addresses[0].Addr(), v.Name),
			Hint:    `correct the address, or name the interface: interface = "eth0"`,
		})
	}
	return found
}
