package state

import (
	"maps"
	"slices"

	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/internal/fitness"
)

const successionLevel = 6

const maxSuccessors = limits.Successors

// SetSuccessors records the steps by which successors have taken over VIPs without the log, and sets
// the order of the next successors. It moves no VIP. Each entry is carried out or refused by itself.
// The result is the last refusal if all were refused.
type SetSuccessors struct{ VIPs []Succession }

// Succession is the entry of one VIP in SetSuccessors.
type Succession struct {
	VIP        string
	Expect     Epoch    // of the placement that stands
	Node       string   // It holds the VIP at Epoch. It may have left the cluster since then.
	Epoch      Epoch    // Expect, or that of a later step
	Successors []string `json:",omitempty"`
}

func (SetSuccessors) isCommand() {}

func (v *View) setSuccessors(c SetSuccessors) Result {
	v.Placements = maps.Clone(v.Placements)
	result := refuse(Invalid, "there is no vip to set successors for")
	for _, s := range c.VIPs {
		r := v.checkSuccession(s)
		if r.Code == OK {
			p := v.afterStep(v.Placements[s.VIP], s.Node, s.Epoch, v.Index)
			p.Successors = s.Successors
			v.Placements[s.VIP] = p
			if s.Epoch.Generation > v.Cluster.Generation {
				v.Cluster.StepGeneration = max(v.Cluster.StepGeneration, s.Epoch.Generation)
			}
		}
		if result.Code != OK {
			result = r
		}
	}
	return result
}

func (v *View) checkSuccession(s Succession) Result {
	if _, placed := v.Placements[s.VIP]; !placed {
		return refuse(StaleEpoch, "vip %q is on no node", s.VIP)
	}
	switch {
	case s.Epoch.Compare(s.Expect) < 0:
		return refuse(Invalid, "epoch %v is older than the current placement, %v", s.Epoch, s.Expect)
	case s.Epoch.Generation-s.Expect.Generation > maxGenerations*maxSuccessors:
		return refuse(Invalid, "epoch %v is too far ahead of the current placement, %v", s.Epoch, s.Expect)
	case len(s.Successors) > maxSuccessors:
		return refuse(Invalid, "vip %q has %d successors, at most %d are allowed", s.VIP, len(s.Successors), maxSuccessors)
	}
	return v.expect(s.VIP, s.Expect)
}

// afterStep returns the placement that follows p when node takes over at that epoch, and the log
// records it at that index.
func (v *View) afterStep(p Placement, node string, e Epoch, index uint64) Placement {
	if node == p.Node && e == p.Epoch {
		return p
	}
	return Placement{
		VIP: p.VIP, Node: node, Epoch: e, First: v.staysUnclaimed(p),
		Ring: join(p.Ring, node), Successors: p.Successors, Recorded: index,
	}
}

// later reports whether p was made after o, which is of another VIP. Steps raise the generation of
// one VIP only, so then the epochs do not tell.
func (v *View) later(p, o Placement) bool {
	if max(p.Epoch.Generation, o.Epoch.Generation) > v.Cluster.Generation {
		if a, b := max(p.Epoch.Index, p.Recorded), max(o.Epoch.Index, o.Recorded); a != b {
			return a > b
		}
	}
	return p.Epoch.Compare(o.Epoch) > 0
}

// nextEpoch returns the epoch of a placement that replaces old. It stays in the generation of old,
// so a step that the leader has not heard of is newer, and the VIP does not move back.
func (v *View) nextEpoch(old Epoch) Epoch {
	if old == (Epoch{}) { // A VIP of that name may have been removed after a step.
		return Epoch{max(v.Cluster.Generation, v.Cluster.StepGeneration), v.Index}
	}
	e := Epoch{max(v.Cluster.Generation, old.Generation), v.Index}
	if e.Compare(old) < 0 { // The index of old is from the log before a recovery.
		e.Generation++
	}
	return e
}

// WithSteps returns v as it will be when the log has these steps; only their VIP, Node and Epoch are
// read. It returns v itself if it has them all.
func (v *View) WithSteps(steps []Placement) *View {
	if v.Level() < successionLevel {
		return v
	}
	with := v
	for _, s := range steps {
		p, placed := v.Placements[s.VIP]
		by := s.Epoch.Compare(p.Epoch)
		if !placed || by < 0 || by == 0 && s.Node >= p.Node { // As among the guards, the first name wins.
			continue
		}
		if with == v {
			copied := *v
			copied.Placements = maps.Clone(v.Placements)
			with = &copied
		}
		with.Placements[s.VIP] = v.afterStep(p, s.Node, s.Epoch, v.Index+1)
	}
	return with
}

// Successions returns what the leader has to propose so that the log has the placements of p.View,
// which is logged.WithSteps, and their successors. It has no VIPs if there is nothing to do.
//
// The first successor of a unit is the node that Placements would choose if the holder died now, the
// second the one that it would choose if the first had died too, and so on. The holder, and then
// the nodes that cannot take the unit now, come last: they may be all that is left later.
func (p Placer) Successions(logged *View) (c SetSuccessors) {
	if logged.Level() < successionLevel {
		return c
	}
	units := units(p.View)
	held := heldUnits(units)
	inherited := map[string]map[string]int{} // Units by node, after the loss of the nodes in the key.
	for _, u := range units {
		if u.Holder == "" {
			continue
		}
		order := p.successors(u, func(lost string) map[string]int {
			if inherited[lost] == nil {
				inherited[lost] = maps.Clone(held)
			}
			return inherited[lost]
		})
		for _, name := range u.VIPs {
			was, placed := logged.Placements[name]
			is := p.View.Placements[name]
			if placed && (is.Epoch != was.Epoch || is.Node != was.Node || !slices.Equal(order, was.Successors)) {
				c.VIPs = append(c.VIPs, Succession{VIP: name, Expect: was.Epoch, Node: is.Node, Epoch: is.Epoch, Successors: order})
			}
		}
	}
	return c
}

// successors returns the order for u. heldAfter returns the units by node after the loss of the
// nodes in a list, and u is added to them.
func (p Placer) successors(u *unit, heldAfter func(lost string) map[string]int) (order []string) {
	left := maps.Clone(p.Standings)
	delete(left, u.Holder)
	for lost := u.Holder; len(order) < maxSuccessors; {
		held := heldAfter(lost)
		able := left.Order(u.Unit, fitness.Load{Units: held, Leader: p.Leader})
		if len(able) == 0 {
			break
		}
		held[able[0]]++
		delete(left, able[0])
		order = append(order, able[0])
		lost += " " + able[0]
	}
	if p.View.anyProvided(u.VIPs) { // It has added to the load of its next holder nevertheless.
		return nil
	}
	if p.View.inService(u.Holder) {
		order = append(order, u.Holder)
	}
	for _, n := range p.View.Nodes {
		if p.View.inService(n.Name) && !slices.Contains(order, n.Name) {
			order = append(order, n.Name)
		}
	}
	if slices.Equal(order, []string{u.Holder}) {
		return nil
	}
	return order[:min(len(order), maxSuccessors)]
}

// inService reports whether a node is a balancer that is not drained.
func (v *View) inService(node string) bool {
	n, member := v.Node(node)
	return member && n.Role == Balancer && !isDrained(v, node)
}

// Successors returns the successors of a VIP that are still balancers in service.
func (v *View) Successors(vip string) []string {
	return slices.DeleteFunc(slices.Clone(v.Placements[vip].Successors), func(name string) bool {
		return !v.inService(name)
	})
}

// anyProvided reports whether a provider moves one of the VIPs. That takes seconds, so their unit
// has no successors: the leader moves it, and only after a pause of its holder has had time to end.
func (v *View) anyProvided(vips []string) bool {
	return slices.ContainsFunc(vips, func(name string) bool { return v.vip(name).Provider != nil })
}

// Provided reports whether a provider moves a VIP, or another one of its group.
func (v *View) Provided(vip string) bool { return v.anyProvided(Unit(v, vip)) }

// Takers returns a function that names the node that would get a VIP if its holder died now, or "".
// That is the first recorded successor whose guard would take it, and otherwise the leader's choice.
func (p Placer) Takers() func(vip, holder string) string {
	targets := map[string]map[string]string{} // by holder and VIP
	return func(vip, holder string) string {
		for _, name := range p.View.Successors(vip) {
			// Without a majority, a dead node is only known to be silent.
			s := p.Standings.Of(name)
			if name != holder && !s.Lost(vip) && !s.Has(fitness.Silent) {
				return name
			}
		}
		if targets[holder] == nil {
			targets[holder] = p.targets(holder)
		}
		return targets[holder][vip]
	}
}
