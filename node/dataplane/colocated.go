package dataplane

import (
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// Colocated returns the addresses of the other members on this machine. These are the loopback
// addresses in `members`, as in a trial of a cluster without namespaces.
func Colocated(n *config.Node) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(n.Members), func(a netip.Addr) bool {
		return a == n.Advertise || !a.IsLoopback()
	})
}

// withoutBinds returns c without listeners at those addresses. A node normally binds every address,
// also one that its host lacks. On a shared machine that would take the other members' ports.
func withoutBinds(c *config.Config, addresses []netip.Addr) *config.Config {
	if len(addresses) == 0 {
		return c
	}
	own := *c
	own.Frontends = nil
	for _, shared := range c.Frontends {
		f := *shared
		f.Bind = slices.DeleteFunc(slices.Clone(f.Bind), func(a netip.Addr) bool { return slices.Contains(addresses, a) })
		own.Frontends = append(own.Frontends, &f)
	}
	return &own
}
