package state

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/rank"
)

// NodeHealth is what the leader's node knows of a node.
type NodeHealth struct {
	Alive bool // false only when its death is confirmed, not when it merely has not been heard
	Fit   bool // it serves traffic

	Missed bool // Its heartbeats do not arrive. It keeps what it has, and gets nothing.

	Well     time.Duration // for how long it has been alive and fit without a break, and nothing below has changed, as far as the leader has seen
	Flapping bool          // it was lost too often of late: it gets an address only when nobody else can take it
	Coming   bool          // it is about to serve the newest configuration, and worth waiting for with what nobody had before
	Stopping bool          // its agent was asked to stop, and is about to: it keeps what it has until it has given it away, and gets nothing
	Short    []string      // VIPs behind which it sees fewer healthy servers than their minimum_servers
	Down     []string      // servers that it finds down, "backend/server", as it said last; of many not all
	Unable   []string      // VIPs that it cannot hold: their interface is missing or down there
	Runs     uint64        // the revision that it serves, as it said last; 0: it has not said
	Failed   uint64        // the revision that it could not put in force, as it said last; 0: none
	Blocked  []string      // VIPs at which it cannot open a port: another program has it there
	Stalled  bool          // Its disk has failed, or hangs while it lacks a change. It could not apply a placement.
	Unheard  bool          // its gossip has not arrived, as after a start, an upgrade or a partition: that no fault is known of it says nothing

	HostUnfit bool // its host's own checks or links say that it should hold no address; it keeps what no other node can take
	Penalty   int  // of an unfit host: the sum of the weights of its failed checks; 0: more than any sum

	Rank rank.Rank // its routers, its sources of servers and its loss of packets

	// Unserved has the sorted backends of which no server passes its check there. It may lack some
	// unless UnservedKnown is set. UnservedFor is the time since it last changed.
	Unserved      []string
	UnservedKnown bool
	UnservedFor   time.Duration

	StalledFor time.Duration // as far as the leader has seen

	Reach   map[string]Reach // by VIP
	Settled time.Duration    // for how long that has been so, as far as the leader has seen
	Kept    time.Duration    // and for how long it has not become more
}

// Decision is a placement to propose, and why. With a Drain it is a move from a node that is well.
type Decision struct {
	VIP    string
	Node   string
	Expect Epoch
	Drain  time.Duration
	Why    string
}

// Command is what to propose for d.
func (d Decision) Command() Command {
	if d.Drain > 0 {
		return Move{VIP: d.VIP, Node: d.Node, Expect: d.Expect, Drain: d.Drain}
	}
	return Place{VIP: d.VIP, Node: d.Node, Expect: d.Expect}
}

// Return is a VIP that goes back to a node that prefer ranks higher, unless something changes before.
type Return struct {
	VIP  string
	Node string
	In   time.Duration // from now
}

// Placements returns what the leader, self, has to propose so that every VIP is held by a node that can: nothing when all is
// well. returns are the moves that time alone will bring: when the first is due, ask again.
//
// VIPs of one group are one unit; every other VIP is one of its own. A unit that nobody holds, or whose holder is dead, unfit, unable, no
// balancer of this cluster any more, drained, cut off from clients who reach another node, unfit by its host's word where another node is not, short of servers where another node is not and would have noticed, or unable to put the newest configuration in force
// where another node has, goes to the best node that can take it: one whose host calls itself fit, that serves the newest configuration, finds servers up, is not flapping, has been heard, then the first in prefer, then the one that holds the fewest units, then the leader, then the first by name. With
// failback, a unit goes back to the node that prefer ranks highest once that has been well for so long. A holder that health does not
// mention is not judged, and is given nothing either. A unit that has never had a holder waits for nodes that are about to serve. What nobody can take stays where it is; who leads never matters to a holder
// that is well.
func Placements(v *View, health map[string]NodeHealth, self string) (ds []Decision, returns []Return) {
	units := units(v)
	held := heldUnits(units)
	for _, u := range units {
		to, why, wait := u.place(v, health, held, self)
		var drain time.Duration // of a move under way, that the rest follows
		if wait > 0 {
			for _, name := range u.vips {
				if v.Placements[name].Node != to {
					returns = append(returns, Return{VIP: name, Node: to, In: wait})
				}
			}
			to = ""
		}
		if to == "" && u.can(v, health, u.holder) {
			to, why, drain = u.holder, "the other vips of its group are there", u.drain
		} else if to != "" && to != u.holder {
			held[u.holder]--
			held[to]++
		}
		for _, name := range u.vips {
			if p := v.Placements[name]; to != "" && p.Node != to {
				d := Decision{VIP: name, Node: to, Expect: p.Epoch, Drain: drainOf(v, health, p), Why: why}
				if u.cutOff(health, to) != "" || health[p.Node].Rank.Cut && u.routed(v) {
					d.Drain = 0 // what is established there hangs: its clients shall connect anew
				}
				if d.Drain > 0 && drain > 0 {
					d.Drain = drain
				}
				ds = append(ds, d)
			}
		}
	}
	return ds, returns
}

// heldUnits counts the units of each node.
func heldUnits(units []*unit) map[string]int {
	held := map[string]int{}
	for _, u := range units {
		if u.holder != "" {
			held[u.holder]++
		}
	}
	return held
}

// drainOf is how long the holder of p may serve on what it has when the VIP goes elsewhere; 0: it cannot.
func drainOf(v *View, health map[string]NodeHealth, p Placement) time.Duration {
	n, member := v.Node(p.Node)
	if h := health[p.Node]; !member || n.Role != Balancer || !h.Alive || !h.Fit || slices.Contains(h.Unable, p.VIP) {
		return 0
	}
	if d, drained := v.Drained[p.Node]; drained {
		return d.Drain
	}
	return v.longestDrain()
}

// unit is what moves together: the VIPs of a group, or one alone.
type unit struct {
	vips     []string      // by name
	holder   string        // where its newest placement is; "": nowhere
	drain    time.Duration // of that placement
	prefer   []string
	failback time.Duration
	asked    bool // an operator has put it there
}

// units returns the units of v by their first VIP's name, and then those that nobody has held yet in the order of the configuration: what an
// operator names first gets the first choice. The VIPs of a group are placed one by one: while the group moves, whoever moves it,
// the newest placement says where to, however few have followed.
func units(v *View) []*unit {
	var us []*unit
	groups := map[string]*unit{}
	for _, name := range v.Scope.VIPs {
		var c config.VIP
		if v.Config != nil {
			if known := v.Config.VIP(name); known != nil {
				c = *known
			}
		}
		u := groups[c.Group]
		if u == nil || c.Group == "" {
			u = &unit{}
			us = append(us, u)
			groups[c.Group] = u
		}
		u.vips = append(u.vips, name)
		if len(c.Prefer) > 0 {
			u.prefer, u.failback = c.Prefer, c.Failback
		}
	}
	for _, u := range us {
		var newest Placement
		for _, name := range u.vips {
			p := v.Placements[name]
			u.asked = u.asked || p.Asked
			if v.later(p, newest) {
				newest = p
			}
		}
		u.holder, u.drain = newest.Node, newest.Drain
	}
	line := func(u *unit) (first int) { // 0: it has a holder, or the order is not known
		if u.holder != "" || v.Config == nil {
			return 0
		}
		return 1 + slices.IndexFunc(v.Config.VIPs, func(c *config.VIP) bool { return slices.Contains(u.vips, c.Name) })
	}
	slices.SortStableFunc(us, func(a, b *unit) int { return cmp.Compare(line(a), line(b)) })
	return us
}

// place returns the node that u has to go to and why, or "" when it is well where it is. With a wait it is well for so long, and goes there
// then.
func (u *unit) place(v *View, health map[string]NodeHealth, held map[string]int, self string) (to, why string, wait time.Duration) {
	var can []string
	for _, n := range v.Nodes {
		if u.can(v, health, n.Name) {
			can = append(can, n.Name)
		}
	}
	if u.holder == "" && u.awaits(v, health) {
		return "", "", 0
	}
	slices.SortFunc(can, u.preference(v, health, held, self))
	if len(can) == 0 {
		return "", "", 0
	}
	best := can[0]
	if why = u.wrong(v, health, best); why != "" {
		return best, why, 0
	}
	for _, name := range can {
		if why = u.cutOff(health, name); why != "" {
			return name, why, 0
		}
	}
	if to, why = u.outranked(v, health, can); to != "" {
		return to, why, 0
	}
	// The holder is well. Only an operator's failback moves it, and only to the first choice that could take it.
	b := health[best]
	if u.failback == 0 || u.asked || b.Flapping || b.HostUnfit || b.unknown() || u.rank(best) >= u.rank(u.holder) || u.reach(b).Less(u.reach(health[u.holder])) {
		return "", "", 0
	}
	if left := u.failback - min(b.Well, b.Rank.Steady()); left > 0 {
		return best, "", left
	}
	return best, fmt.Sprintf("%s is preferred and has worked for %v", best, u.failback), 0
}

// preference returns the order in which nodes get u, from the leader and as successors alike.
func (u *unit) preference(v *View, health map[string]NodeHealth, held map[string]int, self string) func(a, b string) int {
	return func(a, b string) int {
		return cmp.Or(
			u.byRouters(health[a], health[b]),
			order(health[b].Fitter(health[a]), health[a].Fitter(health[b])),
			cmp.Compare(u.behind(v, health, a), u.behind(v, health, b)),
			u.reach(health[a]).compare(u.reach(health[b])),
			order(u.short(health[a]), u.short(health[b])),
			cmp.Compare(len(u.unserved(v, health[a])), len(u.unserved(v, health[b]))),
			u.byDefects(health[a], health[b]),
			order(health[a].Flapping, health[b].Flapping),
			order(u.holder != "" && health[a].unknown(), u.holder != "" && health[b].unknown()),
			cmp.Compare(u.rank(a), u.rank(b)),
			cmp.Compare(held[a], held[b]),
			order(a != self, b != self),
			cmp.Compare(a, b),
		)
	}
}

// rank returns the place of a node in prefer.
func (u *unit) rank(node string) int {
	if i := slices.Index(u.prefer, node); i >= 0 {
		return i
	}
	return len(u.prefer)
}

// awaits reports whether a node is about to be able to take u.
func (u *unit) awaits(v *View, health map[string]NodeHealth) bool {
	return slices.ContainsFunc(v.Nodes, func(n Node) bool {
		h := health[n.Name]
		h.Fit = true
		if u.routed(v) { // Its BGP sessions may be about to come up.
			h.Unable = nil
		}
		return h.Coming && u.can(v, map[string]NodeHealth{n.Name: h}, n.Name)
	})
}

// wrong says what is wrong with u's holder, "" when nothing is: best could take over.
func (u *unit) wrong(v *View, health map[string]NodeHealth, best string) string {
	if u.holder == "" {
		return "no node holds it"
	}
	n, member := v.Node(u.holder)
	h, judged := health[u.holder]
	switch {
	case !member:
		return u.holder + " is not a member any more"
	case n.Role != Balancer:
		return u.holder + " is a witness"
	case !judged:
		return ""
	case !h.Alive:
		return u.holder + " is down"
	case !h.Fit:
		return u.holder + " is unfit"
	case u.unable(h) && u.routed(v):
		return u.holder + " cannot hold it: it has no router, or its interface is down"
	case u.unable(h):
		return u.holder + " cannot hold it: its interface is missing or down there"
	case isDrained(v, u.holder):
		return u.holder + " is drained"
	case h.Stalled && h.StalledFor >= StallPatience:
		return u.holder + " cannot store changes on its disk"
	case health[best].unknown():
		return "" // it may have the same faults as the holder
	case u.byRouters(health[best], h) != 0:
		return "" // outranked decides
	case health[best].Fitter(h) && !health[best].Flapping:
		return u.holder + " is unfit: a check or an interface of its host failed"
	case u.blocked(h) && u.behind(v, health, best) == 0 && !health[best].Flapping:
		if u.provided(v) {
			return u.holder + " cannot open a port on it, or its provider refuses the node"
		}
		if u.routed(v) {
			return u.holder + " cannot open a port on it, or has no router for one of its addresses"
		}
		return u.holder + " cannot open a port on it"
	case u.behind(v, health, u.holder) > 0 && u.behind(v, health, best) == 0 && !health[best].Flapping:
		return fmt.Sprintf("%s could not put revision %d in force, %s has", u.holder, v.Revision.Number, best)
	case u.short(h) && min(h.Well, health[best].Well) >= u.noticed(v) && !u.short(health[best]) && !health[best].Flapping:
		return u.holder + " sees fewer healthy servers than minimum_servers"
	}
	if backend := u.servedOnlyBy(v, health[best], h); backend != "" && u.noWorse(v, health, best, u.holder) {
		return fmt.Sprintf("%s reaches no server of backend %q", u.holder, backend)
	}
	return ""
}

// Away returns how the VIPs of a node that is about to stop leave it: as if it were drained, by drain.
func Away(v *View, health map[string]NodeHealth, node string, drain time.Duration) []Decision {
	stopping := *v
	stopping.Drained = with(v.Drained, node, Drained{Drain: drain})
	ds, _ := Placements(&stopping, health, "")
	return slices.DeleteFunc(ds, func(d Decision) bool { return v.Placements[d.VIP].Node != node })
}

// Unit returns the VIPs that move together with vip, itself included, by name.
func Unit(v *View, vip string) []string {
	for _, u := range units(v) {
		if slices.Contains(u.vips, vip) {
			return u.vips
		}
	}
	return nil
}

// Target returns the node that a unit with this VIP would move to if its holder were drained, "" when nobody could take it.
func Target(v *View, health map[string]NodeHealth, vip string) string {
	for _, d := range Away(v, health, v.Placements[vip].Node, DefaultDrain) {
		if d.VIP == vip {
			return d.Node
		}
	}
	return ""
}

// can reports whether a node can be given u.
func (u *unit) can(v *View, health map[string]NodeHealth, node string) bool {
	n, member := v.Node(node)
	h := health[node]
	return member && n.Role == Balancer && h.Alive && !h.Missed && h.Fit && !h.Stopping && !h.Stalled && !u.unable(h) && !isDrained(v, node)
}

// routed reports whether BGP announces one of u's VIPs.
func (u *unit) routed(v *View) bool {
	return v.Config != nil && slices.ContainsFunc(v.Config.VIPs, func(c *config.VIP) bool { return c.BGP && slices.Contains(u.vips, c.Name) })
}

// unable reports whether the node of that health cannot hold one of u's VIPs.
func (u *unit) unable(h NodeHealth) bool {
	return slices.ContainsFunc(u.vips, func(vip string) bool { return slices.Contains(h.Unable, vip) })
}

// short reports whether the node of that health lacks servers behind one of u's VIPs.
func (u *unit) short(h NodeHealth) bool {
	return slices.ContainsFunc(u.vips, func(name string) bool { return slices.Contains(h.Short, name) })
}

// blocked reports whether the node of that health cannot open a port at one of u's VIPs.
func (u *unit) blocked(h NodeHealth) bool {
	return slices.ContainsFunc(u.vips, func(name string) bool { return slices.Contains(h.Blocked, name) })
}

// StallPatience is how long a stalled holder keeps its VIPs. When storage that all nodes share answers
// again, the holder has caught up by then, and gossip says so.
const StallPatience = 2 * time.Second

// spreads is how long it takes until all have heard what a node says of itself.
const spreads = time.Second

// noticed is how long after one node every other one has seen the same of the servers behind u. Servers that die are dead for all, and an address
// must not go to a node that is merely about to notice: its probes come up to an interval later, and take up to their timeout. Nor must it leave
// a node that is about to notice that they are back.
func (u *unit) noticed(v *View) time.Duration {
	d := spreads
	if v.Config == nil {
		return d
	}
	for _, name := range u.vips {
		for _, b := range v.Config.BackendsBehind(name) {
			if b.Check != nil {
				d = max(d, b.Check.Interval+b.Check.Timeout+spreads)
			}
		}
	}
	return d
}

// behind tells how far a node is from serving the newest configuration: 0, it does; 1, it has not said so; 2, it could not put it in
// force, say because somebody else has the port. Nobody is behind as long as u's holder has not failed: the others may be a moment
// late, and what matters then is that they have not failed either.
func (u *unit) behind(v *View, health map[string]NodeHealth, node string) int {
	newest := v.Revision.Number
	switch {
	case newest == 0:
		return 0
	case health[node].Failed == newest, u.blocked(health[node]):
		return 2
	case (health[u.holder].Failed == newest || u.blocked(health[u.holder])) && health[node].Runs != newest:
		return 1
	}
	return 0
}

// heardWithin is how long gossip may take to find a node again: nodes that are not seen are called every five seconds. After that a node counts
// as free of faults, so that addresses also move where gossip does not work.
const heardWithin = 6 * time.Second

// unknown reports whether the faults of the node may yet be told.
func (h NodeHealth) unknown() bool { return h.Unheard && h.Well < heardWithin }

// Fitter reports whether the checks of h's host rank it above o's.
func (h NodeHealth) Fitter(o NodeHealth) bool {
	return o.HostUnfit && (!h.HostUnfit || h.Penalty > 0 && (o.Penalty == 0 || h.Penalty < o.Penalty))
}

// order puts false before true.
func order(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
