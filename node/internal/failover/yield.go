package failover

import (
	"maps"
	"slices"
	"sync"

	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// yield gives up the addresses that the leader should have moved, and has not. Successors then
// take them. Only judgeNodes calls it.
func (f *Controller) yield(o observation) {
	if was := f.handedOver.Get(); !maps.Equal(o.handedOver, was) {
		for name, why := range o.handedOver {
			if was[name] == "" {
				f.Log.Warn("releasing the VIP to a healthier node", "vip", name, "why", why)
			}
		}
		f.handedOver.Set(o.handedOver)
	}
	if vips := o.yieldedVIPs(f.Node.Name, f.yielded.Get()); !slices.Equal(vips, f.yielded.Get()) {
		f.yielded.Set(vips)
	}
}

// yieldedVIPs returns the VIPs that the node self leaves to others until it has a router again:
// those that it does not serve, and those for which another node has a router. A placement that
// arrives later changes nothing, or it would bounce between nodes without a router. was is the
// last result.
func (o observation) yieldedVIPs(self string, was []string) (vips []string) {
	own, units := o.Standings.Of(self), sync.OnceValue(o.Units)
	for _, name := range o.View.Scope.VIPs {
		if !own.Has(fitness.NoRouter, name) {
			continue
		}
		gone := !serves(self, name, o.View, o.guard) || slices.Contains(was, name)
		hangs := own.Severed && o.Standings.Outranked(units()[name], self, fitness.NoRouter)
		move := fitness.Outranking{VIP: name, Condition: fitness.NoRouter}
		overdue := slices.Contains(o.overdue, move) && !o.guard.Parked[name].Planned
		if gone || hangs || overdue {
			vips = append(vips, name)
		}
	}
	return vips
}

// servedUnits returns the unit of each VIP that the node self serves. It saves that work while
// nothing speaks against the node.
func servedUnits(self string, p state.Placer, guard vip.State) map[string]fitness.Unit {
	if len(p.Standings.Of(self).Against(p.View.Scope.VIPs...)) == 0 {
		return nil
	}
	units := p.Units()
	maps.DeleteFunc(units, func(name string, _ fitness.Unit) bool { return !serves(self, name, p.View, guard) })
	return units
}

// serves reports whether the node self holds a VIP, is about to, or still has connections of it.
func serves(self, name string, v *state.View, guard vip.State) bool {
	_, held := guard.Held[name]
	return held || guard.Parked[name].Planned || v.Placements[name].Node == self
}

// unroutedVIPs returns the routed VIPs that the node self must not hold. Without a router it takes
// none. It keeps one that it serves until it has yielded it, because a router that restarts may go
// on forwarding.
func unroutedVIPs(self string, v *state.View, guard vip.State, routers vipstate.Routers, yielded []string) (names []string) {
	if v.Config == nil {
		return nil
	}
	for _, c := range v.Config.VIPs {
		if c.BGP && routers.Count(c.Addresses) == 0 && (!serves(self, c.Name, v, guard) || slices.Contains(yielded, c.Name)) {
			names = append(names, c.Name)
		}
	}
	return names
}
