package state

import (
	"cmp"
	"slices"

	"github.com/skeinlb/skein/internal/fitness"
)

// Reach is how much of the world reaches a VIP at a node, as that node has found out. The zero Reach says nothing: the node has not looked yet,
// or is of a version that does not.
type Reach struct {
	Known    bool `json:"-"`
	Gateways int  `json:"g,omitempty"` // families of the VIP whose default gateway answers the node
	Nodes    int  `json:"n,omitempty"` // other nodes that it hears on the VIP's network
	Hosts    int  `json:"h,omitempty"` // other hosts there, when it hears no node any more

	Early bool `json:"e,omitempty"` // The numbers above are not known yet.

	// These are set only while a live peer's hellos do not arrive on the network.
	Addressed bool `json:"a,omitempty"` // Frames for the node arrive.
	Isolated  bool `json:"i,omitempty"` // None does.
	// Responders is 1 plus the hosts that answered a multicast when the hellos stopped, or 0.
	Responders int `json:"r,omitempty"`
}

// cutOffFrom reports whether r is the node that has lost the network which it shared with o.
func (r Reach) cutOffFrom(o Reach) bool {
	counted := r.Responders > 0 && o.Responders > r.Responders
	return r.Isolated && (o.Addressed || counted && o.Responders-1 >= 2*(r.Responders-1))
}

// compare orders nodes by their reach, the best first. One that does not say is taken for one that hears its like and has no gateway.
func (r Reach) compare(o Reach) int {
	for _, r := range [...]*Reach{&r, &o} {
		if !r.Known {
			r.Nodes = 1
		}
	}
	return cmp.Or(cmp.Compare(o.Gateways, r.Gateways), cmp.Compare(min(o.Nodes, 1), min(r.Nodes, 1)))
}

// Less reports whether o is better off. Hosts come and go. So they count only where neither side
// hears a node, as on two halves of a network, and only if one side has twice as many.
func (r Reach) Less(o Reach) bool {
	if !r.Known || !o.Known {
		return false
	}
	if by := cmp.Or(cmp.Compare(r.Gateways, o.Gateways), cmp.Compare(r.Nodes, o.Nodes)); by != 0 {
		return by < 0
	}
	return r.Nodes == 0 && o.Hosts > 0 && o.Hosts >= 2*r.Hosts
}

// addReach adds the findings about the networks of the VIPs. A network need not have a gateway or
// other nodes, so only what another working node reaches is missed.
func (v *View) addReach(all fitness.Standings, health map[string]NodeHealth) {
	for _, vip := range v.Scope.VIPs {
		if v.vip(vip).Routed() {
			continue
		}
		var working []Reach
		for name, s := range all {
			if !s.Lost(vip) {
				working = append(working, health[name].Reach[vip])
			}
		}
		for name, s := range all {
			health[name].Reach[vip].addTo(s, vip, working)
		}
	}
}

func (r Reach) addTo(s *fitness.Standing, vip string, others []Reach) {
	if slices.ContainsFunc(others, r.cutOffFrom) {
		s.Add(fitness.Finding{Condition: fitness.CutOff, VIPs: []string{vip}})
	}
	unreached, outnumbered, certain := 0, 0, false
	for _, o := range others {
		if r.compare(o) > 0 {
			unreached++
			certain = certain || r.Less(o)
		} else if r.Less(o) {
			outnumbered++
		}
	}
	if unreached > 0 {
		f := fitness.Finding{Condition: fitness.Unreached, Level: unreached, VIPs: []string{vip}, Weak: !certain}
		s.Add(f)
	}
	if outnumbered > 0 {
		s.Add(fitness.Finding{Condition: fitness.Outnumbered, Level: outnumbered, VIPs: []string{vip}})
	}
	for _, c := range [...]fitness.Condition{fitness.Unreached, fitness.Outnumbered} {
		if r.Known { // Hosts are no progress, because both sides of a partition probe them.
			s.In[c].Progress += uint64(1 + r.Gateways + r.Nodes)
		} else if !s.Lost(vip) {
			s.In[c].Doubtful = true
		}
	}
}
