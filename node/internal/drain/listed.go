package drain

import (
	"slices"

	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// fault returns Options.Fault for a VIP that this node does not hold, and NoFault otherwise.
func (d *Drainer) fault(guard vip.State, name string) vipstate.Fault {
	if _, held := guard.Held[name]; held || d.Fault == nil {
		return vipstate.NoFault
	}
	return d.Fault(name)
}

// severed returns Options.Severed for a VIP that this node does not hold.
func (d *Drainer) severed(guard vip.State, name string) bool {
	_, held := guard.Held[name]
	return !held && d.Severed != nil && d.Severed(name)
}

// keepListed adds to the sorted list for the peers what it last had for the VIPs that this host has
// lost with a fault, or with its way to the clients. The resets of those connections may not have
// arrived, and the next holder can wake only the clients that are still listed when the drain ends.
// So the list also stays while a VIP is on its way, as after the end of the guard.
func (d *Drainer) keepListed(list []flow, view *state.View, guard vip.State) []flow {
	previous := d.longLived.Get()
	if len(previous) == 0 {
		return list
	}
	sound := func(name string) bool {
		held := hasConnections(guard, name)
		for _, p := range guard.Peers {
			held = held || p.Alive && slices.Contains(p.Held, name)
		}
		return held && d.fault(guard, name) == vipstate.NoFault && !d.severed(guard, name) && !d.stranded.vips[name]
	}
	lost := addressesOf(view, slices.DeleteFunc(slices.Clone(view.Scope.VIPs), sound))
	if len(lost) == 0 {
		return list
	}
	// The open connections come first, in case the list is full.
	open := len(list)
	for _, k := range previous {
		_, listed := slices.BinarySearchFunc(list[:open], k, compareFlows)
		if !listed && len(list) < maxFlows && slices.Contains(lost, k.vip()) {
			list = append(list, k)
		}
	}
	slices.SortFunc(list, compareFlows)
	return list
}
