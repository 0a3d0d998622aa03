package drain

import (
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/vip"
)

// endsOtherDaemons reports whether a failover of a VIP ends the connections of programs other than
// skein. A hook may have promoted a database on the new holder, and clients must then not stay
// with the previous primary. An operator who writes connection_grace has ruled that out.
func (d *Drainer) endsOtherDaemons(c *config.Config, name string) bool {
	if c.ConnectionGrace != nil || d.Hooks == nil {
		return false
	}
	return slices.ContainsFunc(d.Hooks(), func(h *config.Hook) bool {
		onEvent := slices.Contains(h.On, config.HookHeld) || slices.Contains(h.On, config.HookReleased)
		onFailover := onEvent || len(h.Active) > 0 || len(h.Standby) > 0
		return onFailover && (len(h.VIPs) == 0 || slices.Contains(h.VIPs, name))
	})
}

// ofOtherDaemons returns a test for connections that belong to none of the present frontends.
func (d *Drainer) ofOtherDaemons() func(vip.Flow) bool {
	var listeners []engine.Listener
	if d.http3 != nil {
		listeners = d.http3.Listeners()
	}
	return func(f vip.Flow) bool {
		return !slices.ContainsFunc(listeners, func(l engine.Listener) bool {
			at, port := l.Addr.Addr(), f.VIP.Port()
			isTCP := !l.HTTP3 && l.Mode != config.UDP
			hasAddress := at == f.VIP.Addr() || at.IsUnspecified() && at.Is4() == f.VIP.Addr().Is4()
			return isTCP && hasAddress && l.Addr.Port() <= port && port <= max(l.Addr.Port(), l.Last)
		})
	}
}

// UsedByOtherDaemons reports whether a program other than skein has a connection to a VIP here. If
// the kernel cannot list them, there may be one.
func (d *Drainer) UsedByOtherDaemons(name string) bool {
	sockets, err := vip.OpenFlows() // The goroutine that counts has d.sockets to itself.
	if err != nil {
		return true
	}
	defer sockets.Close()
	used, isForeign := false, d.ofOtherDaemons()
	err = sockets.Each(vipstate.Addresses(d.Views.Get(), name), func(f vip.Flow) { used = used || isForeign(f) })
	return used || err != nil
}

// resetOtherDaemons ends the connections of other programs to the addresses of a VIP.
func (d *Drainer) resetOtherDaemons(name string, addrs []netip.Addr) {
	if d.sockets == nil {
		return
	}
	count, err := d.sockets.ResetIf(addrs, d.ofOtherDaemons())
	if count > 0 || err != nil {
		d.Log.Info("connections of other programs reset", "vip", name, "connections", count,
			"why", "the VIP has hooks, and connection_grace is not set", "err", err)
	}
}
