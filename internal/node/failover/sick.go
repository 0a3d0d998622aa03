package failover

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/fitness"
)

// findSick returns the nodes that reach no server of a VIP while another node does. One that is in
// was, the last result, stays without a new wait.
func findSick(all fitness.Standings, summaries map[string]Summary, was []document.SickHost) (sick []document.SickHost) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		healthy, settled := all.Spared(name, fitness.ServersUnreachable)
		if healthy == "" {
			// A peer that has missed a revision since then shows nothing new about this node.
			unrefuted := func(h document.SickHost) bool {
				other, c := all.Of(h.Healthy), fitness.ServersUnreachable
				differs := all[name].Has(c, h.VIPs...) && !other.Has(c, h.VIPs...)
				return h.Node == name && !h.Suspected && differs && summaries[h.Healthy].fromHello
			}
			if i := slices.IndexFunc(was, unrefuted); i >= 0 {
				sick = append(sick, was[i])
			}
			continue
		}
		host := document.SickHost{Node: name, Healthy: healthy, Suspected: !settled && !isSick(was, name)}
		for _, f := range all[name].In[fitness.ServersUnreachable].Findings {
			for _, vip := range f.VIPs {
				if !all[healthy].Has(fitness.ServersUnreachable, vip) {
					host.VIPs, host.Cause = append(host.VIPs, vip), f.Cause
				}
			}
		}
		sick = append(sick, host)
	}
	return sick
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

// MayBeSick is Sick from the first sign on, when the servers may still turn out to be dead.
func (f *Controller) MayBeSick(node string) bool {
	return slices.ContainsFunc(f.judged.Get().sick, func(h document.SickHost) bool { return h.Node == node })
}

// sickDrain is the default drain after a failed host check.
const sickDrain = 5 * time.Second

// DrainLimit returns how long this host may drain a VIP because of a fault of its own, or 0 for no
// limit. Sessions usually hang on a host that reaches no server, and clients reconnect only after a
// reset.
func (f *Controller) DrainLimit(vip string) time.Duration {
	return drainLimit(f.judged.Get().sick, f.Node.Name, vip, f.Checks.DrainLimit(vip))
}

func drainLimit(sick []document.SickHost, node, vip string, ofChecks time.Duration) time.Duration {
	for _, h := range sick {
		if h.Node == node && !h.Suspected && slices.Contains(h.VIPs, vip) {
			return cmp.Or(ofChecks, sickDrain)
		}
	}
	return ofChecks
}
