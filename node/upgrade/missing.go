package upgrade

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/node/internal/host"
)

var errMissing = errors.New("the changed node.hcl would not work on this host")

// checkMissing returns an error if something is missing with next that is not missing with the
// running node.hcl. What is missing already stops no upgrade, because the upgrade loses nothing.
func (u *Upgrader) checkMissing(next *config.Node) error {
	running := u.Node
	if u.Reloaded != nil {
		running = u.Reloaded.Get()
	}
	known := u.missing(running)
	added := slices.DeleteFunc(u.missing(next), func(m string) bool { return slices.Contains(known, m) })
	if len(added) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", errMissing, strings.Join(added, "; "))
}

// missing describes the interfaces, addresses and programs that a node with n would need, and that
// this host does not have.
func (u *Upgrader) missing(n *config.Node) (all []string) {
	checkInterface := func(setting, name string) {
		if _, err := net.InterfaceByName(name); err != nil {
			all = append(all, fmt.Sprintf("%s: there is no interface %q", setting, name))
		}
	}
	if n.Interface != "" {
		checkInterface("interface", n.Interface)
	}
	for _, name := range n.Watch {
		checkInterface("watch", name)
	}
	for _, a := range n.Heartbeat {
		if u.lacksAddress(a) {
			all = append(all, fmt.Sprintf("heartbeat: %v is not an address of this host", a))
		}
	}
	for _, p := range host.Unready(n) {
		all = append(all, fmt.Sprintf("%s %q: %v", p.Block, p.Name, p.Err))
	}
	if n.Role == config.Witness {
		return all
	}
	for _, name := range scriptsOf(u.Machine.Views().Get().Config) {
		if !slices.ContainsFunc(n.Scripts, func(s *config.Script) bool { return s.Name == name }) {
			all = append(all, fmt.Sprintf("the configuration uses script %q, which is not defined", name))
		}
	}
	return all
}

// scriptsOf returns the sorted names of the scripts that c uses.
func scriptsOf(c *config.Config) (names []string) {
	if c == nil {
		return nil
	}
	for _, v := range c.VIPs {
		if v.Provider != nil && v.Provider.Script != "" {
			names = append(names, v.Provider.Script)
		}
	}
	for _, b := range c.Backends {
		if b.Check != nil && b.Check.Kind == config.CheckScript {
			names = append(names, b.Check.Name)
		}
	}
	if c.ACME != nil && c.ACME.DNS != nil && c.ACME.DNS.Script != "" {
		names = append(names, c.ACME.DNS.Script)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
