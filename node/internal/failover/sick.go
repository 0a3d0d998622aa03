package failover

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/node/internal/serverreach"
	"github.com/skeinlb/skein/node/internal/vipstate"
)

// findSick returns the nodes that reach no server of a VIP, or no remote one, while another node
// does. One that is in was, the last result, stays without a new wait.
func findSick(all fitness.Standings, summaries map[string]Summary, was []document.SickHost) (sick []document.SickHost) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, c := range [...]fitness.Condition{fitness.ServersUnreachable, fitness.RemoteUnreachable} {
			if host, found := sickBy(c, name, all, summaries, was); found {
				sick = append(sick, host)
			}
		}
	}
	return sick
}

func sickBy(c fitness.Condition, name string, all fitness.Standings, summaries map[string]Summary, was []document.SickHost) (document.SickHost, bool) {
	remoteOnly := c == fitness.RemoteUnreachable
	worse := func(other string, vips ...string) bool {
		return all[name].Level(c, vips...) > all.Of(other).Level(c, vips...)
	}
	healthy, settled := all.Spared(name, c)
	if healthy == "" {
		// A peer that has missed a revision since then shows nothing new about this node.
		for _, h := range was {
			same := h.Node == name && h.RemoteOnly == remoteOnly && !h.Suspected
			if same && worse(h.Healthy, h.VIPs...) && summaries[h.Healthy].fromHello {
				return h, true
			}
		}
		return document.SickHost{}, false
	}
	host := document.SickHost{Node: name, Healthy: healthy, RemoteOnly: remoteOnly, Suspected: !settled && !isSick(was, name)}
	for _, f := range all[name].In[c].Findings {
		if remoteOnly && f.Weak { // The host serves its clients, or the fault follows them.
			continue
		}
		for _, vip := range f.VIPs {
			if worse(healthy, vip) {
				host.VIPs, host.Cause = append(host.VIPs, vip), f.Cause
			}
		}
	}
	return host, host.VIPs != nil
}

func isSick(all []document.SickHost, node string) bool {
	return slices.ContainsFunc(all, func(h document.SickHost) bool { return h.Node == node && !h.Suspected })
}

// Sick reports whether a node reaches no server of a VIP, while a node without such a fault does.
// So it is never true of all nodes.
func (f *Controller) Sick(node string) bool {
	all := f.judged.Get().sick
	return slices.ContainsFunc(all, func(h document.SickHost) bool {
		return h.Node == node && !h.Suspected && !isSick(all, h.Healthy)
	})
}

// MayBeSick is Sick from the first sign on, when the servers may still turn out to be dead. It
// leaves out a host that reaches its local servers, which may be the only witness of a closed port.
func (f *Controller) MayBeSick(node string) bool { return f.judged.Get().mayBeSick(node) }

func (o observation) mayBeSick(node string) bool {
	return slices.ContainsFunc(o.sick, func(h document.SickHost) bool { return h.Node == node && !h.RemoteOnly })
}

// reachesNoServerOf reports whether a VIP has remote servers, and this host reaches none of its
// servers.
func (o observation) reachesNoServerOf(vip string) bool {
	own := o.own.servers
	return slices.Contains(own.Failing, vip) || own.Partial != nil && slices.Contains(own.Partial.Refused, vip)
}

// hasOtherServers is serverreach.HasOtherServers for the observed state.
func (o observation) hasOtherServers(vip string, group []string) bool {
	if o.View == nil || o.View.Config == nil {
		return true
	}
	var members []netip.Addr
	for _, n := range o.View.Nodes {
		members = append(members, n.Advertise.Addr())
	}
	return serverreach.HasOtherServers(o.View.Config, vip, group, members)
}

// Fault returns how this host compares with the others for a VIP.
func (f *Controller) Fault(vip string) vipstate.Fault { return f.judged.Get().fault(f.Node.Name, vip) }

// fault looks at the VIP's whole group, because a broken host shows only at a VIP with remote
// servers. Only a sick host has a fault. Other findings, such as a stopped application on a drained
// host, say nothing about its sessions, and a probe could end one whose client is merely asleep.
func (o observation) fault(node, vip string) vipstate.Fault {
	if o.units == nil { // Nothing has been observed yet.
		return vipstate.NoFault
	}
	own, vips := o.Standings.Of(node), o.units()[vip].VIPs
	silent := func(c fitness.Condition, vips ...string) bool {
		return own.Level(c, vips...) == fitness.LevelSilent
	}
	cutOff := o.own.servers.RemoteSilent(vip) && own.Has(fitness.RemoteUnreachable, vip)
	// A broken host may take its peers for lost, and is still known to be sick by their hellos.
	sick := slices.ContainsFunc(o.sick, func(h document.SickHost) bool {
		inUnit := slices.ContainsFunc(h.VIPs, func(name string) bool { return slices.Contains(vips, name) })
		if h.Node != node || h.Suspected || !inUnit {
			return false
		}
		// A refusal shows that the network works, so the sessions of other servers are sound. Without
		// such servers it is a ban like that of a VIP without files.
		refused := h.RemoteOnly && own.Level(fitness.RemoteUnreachable, vips...) == fitness.LevelRefused
		return !refused || cutOff || !o.hasOtherServers(vip, vips)
	})
	switch {
	case sick && slices.Contains(o.own.servers.Failing, vip):
		return vipstate.ServersSilent
	case sick && (cutOff || silent(fitness.ServersUnreachable, vips...) || silent(fitness.RemoteUnreachable, vips...)):
		return vipstate.RemoteSilent
	case sick:
		return vipstate.ServesWorse
	case o.reachesNoServerOf(vip) && o.Standings.Outranked(fitness.Unit{VIPs: []string{vip}}, node, fitness.NoServer):
		return vipstate.ServesWorse // The ranking is content with a server of another VIP in the group.
	}
	return vipstate.NoFault
}
