package fitness

import (
	"cmp"
	"slices"
)

// Reach counts the gateways, nodes and hosts that a node reaches on the network of a VIP. The zero
// value means unknown: the node has not probed yet, or its version does not.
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

// compare orders nodes by their reach, the best first. An unknown reach counts as one with other
// nodes and no gateway.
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

// AddReach adds the findings about the network of a VIP. A network need not have a gateway or other
// nodes, so only what another working node reaches is missed.
//
// A node that reaches no server is no witness against one that does. A host without an address, for
// example, still receives the announcements of the others, while they miss its own.
func (all Standings) AddReach(vip string, evidence map[string]Evidence) {
	var working, credible []Reach
	for name, s := range all {
		if s.Lost(vip) {
			continue
		}
		working = append(working, evidence[name].Reach[vip])
		if !s.Has(ServersUnreachable, vip) {
			credible = append(credible, evidence[name].Reach[vip])
		}
	}
	for name, s := range all {
		others := working
		if evidence[name].Servers.Known && !s.Has(ServersUnreachable, vip) {
			others = credible
		}
		evidence[name].Reach[vip].addTo(s, vip, others)
	}
}

func (r Reach) addTo(s *Standing, vip string, others []Reach) {
	if slices.ContainsFunc(others, r.cutOffFrom) {
		s.Add(Finding{Condition: CutOff, VIPs: []string{vip}})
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
		f := Finding{Condition: Unreached, Level: unreached, VIPs: []string{vip}, Weak: !certain}
		s.Add(f)
	}
	if outnumbered > 0 {
		s.Add(Finding{Condition: Outnumbered, Level: outnumbered, VIPs: []string{vip}})
	}
	for _, c := range [...]Condition{Unreached, Outnumbered} {
		if r.Known { // Hosts are no progress, because both sides of a partition probe them.
			s.In[c].Progress += uint64(1 + r.Gateways + r.Nodes)
		} else if !s.Lost(vip) {
			s.In[c].Doubtful = true
		}
	}
}
