package host

import (
	"fmt"
	"net"
	"slices"

	"github.com/skeinlb/skein/config"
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
