package dataplane

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/base/sandbox"
	"github.com/skeinlb/skein/internal/config"
)

// setBlocked receives the listeners that the engine cannot open.
func (p *Plane) setBlocked(now []engine.Blocked) {
	p.blocked.Set(now)
	p.running.Update(func(r document.Running) document.Running {
		r.Blocked = blockedText(now)
		return r
	})
}

// blockedText describes all of them in one line.
func blockedText(all []engine.Blocked) string {
	texts := make([]string, len(all))
	for i, b := range all {
		texts[i] = b.Error()
	}
	return strings.Join(texts, "; ")
}

// BlockedVIPs returns the sorted names of the VIPs at which a listener cannot be opened.
func BlockedVIPs(c *config.Config, all []engine.Blocked) []string {
	if c == nil || len(all) == 0 {
		return nil
	}
	var names []string
	for _, v := range c.VIPs {
		for _, a := range v.Addresses {
			if slices.ContainsFunc(all, func(b engine.Blocked) bool { return listensFor(b.Addr.Addr(), a.Addr()) }) {
				names = append(names, v.Name)
				break
			}
		}
	}
	slices.Sort(names)
	return names
}

// listensFor reports whether clients of vip reach a listener at addr. An unspecified address stands
// for all addresses of its family.
func listensFor(addr, vip netip.Addr) bool {
	return addr == vip || addr.IsUnspecified() && addr.Is4() == vip.Is4()
}

func reportBlocked(all []engine.Blocked) (r []document.BlockedListener) {
	for _, b := range all {
		r = append(r, document.BlockedListener{Frontend: b.Frontend, Address: b.Addr.String(), Error: b.Err.Error()})
		if own, ok := b.Err.(interface{ Hint() string }); ok {
			r[len(r)-1].Hint = own.Hint()
		}
		if errors.Is(b.Err, syscall.EACCES) {
			r[len(r)-1].Hint = sandbox.Advice("give the agent CAP_NET_BIND_SERVICE") + ", or lower net.ipv4.ip_unprivileged_port_start"
		}
	}
	return r
}

// absent returns the listeners at addresses that are neither on this host nor virtual. It asks the
// host for its addresses only if a `bind` could lack one.
func absent(c *config.Config, addresses func() []netip.Addr) (all []document.AbsentListener) {
	if c == nil || addresses == nil {
		return nil
	}
	var have []netip.Addr
	for _, f := range c.Frontends {
		for _, a := range f.Bind {
			if a.IsUnspecified() || a.IsLoopback() || isVirtual(c, a) {
				continue
			}
			if have == nil {
				if have = addresses(); have == nil { // The host's addresses are not known.
					return nil
				}
			}
			if !slices.Contains(have, a.WithZone("")) {
				all = append(all, absentListeners(c, f, a)...)
			}
		}
	}
	return all
}

func isVirtual(c *config.Config, a netip.Addr) bool {
	return slices.ContainsFunc(c.VIPs, func(v *config.VIP) bool {
		return slices.ContainsFunc(v.Addresses, func(p netip.Prefix) bool { return p.Addr() == a })
	})
}

func absentListeners(c *config.Config, f *config.Frontend, a netip.Addr) (all []document.AbsentListener) {
	for _, l := range c.Listeners(f) {
		if l.Addr.Addr() == a {
			all = append(all, document.AbsentListener{Frontend: f.Name, Address: l.Where()})
		}
	}
	return all
}
