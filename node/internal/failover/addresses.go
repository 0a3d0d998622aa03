package failover

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/vip"
)

// addressPoll is how often the host's addresses are read.
const addressPoll = time.Second

// watchAddresses finds out whether the host has the advertised address, and which VIPs another
// program has put here. At boot the network may come long after the node.
func (f *Controller) watchAddresses(ctx context.Context) {
	var before []string
	var poll watch.Timer
	for {
		have := f.Addresses()
		now := strays(f.Views.Get().Config, f.Guard.State().Get(), have)
		// An address must be found twice, because it may be just released or about to be held.
		f.strays.Set(slices.DeleteFunc(slices.Clone(now), func(s string) bool { return !slices.Contains(before, s) }))
		before = now
		if f.SourceVIPs != nil {
			f.sourceVIPs.Set(f.SourceVIPs(vipAddresses(f.Views.Get())))
		}
		if missing, known := missing(f.Node, have); known && f.missing.Get() != missing {
			f.missing.Set(missing)
			if missing.IsValid() {
				f.Log.Warn("the advertise address is not configured on this host yet; peers cannot reach this node", "addr", missing)
			} else {
				f.Log.Info("the advertise address is now configured")
			}
		}
		if !watch.Next(ctx, poll.Again(addressPoll)) {
			return
		}
	}
}

// missing returns the advertised address if the host lacks it. If the host's addresses are not
// known, it reports false.
func missing(c *config.Node, have []netip.Addr) (lacks netip.Addr, known bool) {
	if c.Advertise.IsLoopback() || slices.Contains(have, c.Advertise) {
		return netip.Addr{}, true
	}
	return c.Advertise, have != nil
}

// strays returns the addresses of VIPs that this host has, although its guard does not serve them.
func strays(c *config.Config, guard vip.State, have []netip.Addr) (all []string) {
	if c == nil || !guard.Connected {
		return nil
	}
	has := make(map[netip.Addr]bool, len(have))
	for _, a := range have {
		has[a] = true
	}
	for _, v := range c.VIPs {
		_, held := guard.Held[v.Name]
		if _, parked := guard.Parked[v.Name]; held || parked {
			continue
		}
		for _, p := range v.Addresses {
			if has[p.Addr()] {
				all = append(all, fmt.Sprintf("%v of vip %s", p.Addr(), v.Name))
			}
		}
	}
	return all
}
