package bgp

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// SubnetWarnings warns of routed VIPs inside a subnet of this host. The other hosts there ask for
// such an address by ARP, which no node answers.
func SubnetWarnings(c *config.Config) config.Diagnostics {
	if c.BGP == nil {
		return nil
	}
	var own []netip.Prefix
	addrs, _ := net.InterfaceAddrs() // Without them there is nothing to warn of.
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && !p.IsSingleIP() && !p.Addr().IsLoopback() {
			own = append(own, p.Masked())
		}
	}
	return subnetWarnings(c, own)
}

func subnetWarnings(c *config.Config, own []netip.Prefix) (found config.Diagnostics) {
	for _, v := range c.VIPs {
		for _, a := range v.Addresses {
			i := slices.IndexFunc(own, func(subnet netip.Prefix) bool { return subnet.Contains(a.Addr()) })
			if !v.BGP || i < 0 {
				continue
			}
			d := config.Diagnostic{
				Severity: config.Warning, Pos: v.Pos, Width: len("vip"),
				Summary: fmt.Sprintf("vip %q is announced by BGP, but %v is inside this host's subnet %v: clients in that subnet cannot reach it", v.Name, a.Addr(), own[i]),
				Hint:    `choose an address outside the subnets of the nodes, or delete announce = "bgp"`,
			}
			d.Line = c.SourceLine(v.Pos)
			found = append(found, d)
		}
	}
	return found
}
