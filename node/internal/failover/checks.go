package failover

import (
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// checkReport is what a node gossips of its failing checks for chosen VIPs. Each VIP is one bit.
type checkReport struct {
	Of      uint32         `json:"of"`          // the checksum of the names that the bits stand for
	Unfit   map[int][]byte `json:"u,omitempty"` // by penalty, see fitness.HostFinding
	Standby []byte         `json:"s,omitempty"` // An exclusive check fails.
}

// reportChecks returns nil if no such check fails. base is the penalty of the whole host.
func reportChecks(failures map[string][]host.FailedCheck, base int, vips []string) *checkReport {
	if len(failures) == 0 {
		return nil
	}
	var standby []string
	unfit := map[int][]string{}
	for name, all := range failures {
		penalty, unweighted := base, false
		for _, f := range all {
			if f.Exclusive {
				standby = append(standby, name)
			} else {
				penalty, unweighted = penalty+f.Weight, unweighted || f.Weight == 0
			}
		}
		if unweighted {
			unfit[0] = append(unfit[0], name)
		} else if penalty > base {
			unfit[penalty] = append(unfit[penalty], name)
		}
	}
	r := &checkReport{Of: checksum(vips), Standby: toBits(standby, vips), Unfit: map[int][]byte{}}
	for penalty, names := range unfit {
		r.Unfit[penalty] = toBits(names, vips)
	}
	return r
}

// withoutWeights returns a shorter report, in which every failure counts in full.
func (r *checkReport) withoutWeights(vips []string) *checkReport {
	var names []string
	for _, bits := range r.Unfit {
		names = append(names, fromBits(bits, vips)...)
	}
	return &checkReport{Of: r.Of, Standby: r.Standby, Unfit: map[int][]byte{0: toBits(names, vips)}}
}

// checkAlarms is about the checks for chosen VIPs. An exclusive one is meant to fail on a standby.
func (f *Controller) checkAlarms(as *fact.Set, v *state.View, guard vip.State) {
	failures := f.Checks.FailuresByVIP(v.Scope.VIPs)
	for _, name := range v.Scope.VIPs {
		for _, c := range failures[name] {
			if !c.Exclusive || vipstate.Answers(guard, name) {
				as.Add(fact.VIPCheckFails, name, "fix what the check tests. Meanwhile the VIP fails over to a host that passes it, if there is one",
					"this host is unhealthy for vip %q: check %q: %s", name, c.Name, c.Why)
				break
			}
		}
	}
	for _, c := range f.Checks.All() {
		for _, name := range c.VIPs {
			if v.Config != nil && !v.Scope.HasVIP(name) {
				as.Add(fact.CheckWithoutVIP, c.Name+" "+name, "correct vip in node.hcl, then `skein reload` there",
					"check %q is for vip %q, which the configuration does not have", c.Name, name)
			}
		}
	}
}
