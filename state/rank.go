package state

import (
	"slices"

	"github.com/skeinlb/skein/internal/base/rank"
)

// byRouters orders nodes by whether they can announce u at all. Nothing else counts before that.
func (u *unit) byRouters(a, b NodeHealth) int {
	return rank.Compare(a.Rank, b.Rank, u.vips, rank.NoRouter, rank.NoRouter)
}

// byDefects orders nodes by their other defects.
func (u *unit) byDefects(a, b NodeHealth) int {
	return rank.Compare(a.Rank, b.Rank, u.vips, rank.NoRouter+1, rank.PacketLoss)
}

// outranks reports whether a node should get u from another one now, and for which defect of that
// one. A node without a router gives way to any that has one. Otherwise the node must be no worse in
// anything that would move u back.
func (u *unit) outranks(v *View, health map[string]NodeHealth, node, other string) (rank.Kind, bool) {
	n, o := health[node], health[other]
	kind, better := rank.Better(n.Rank, o.Rank, u.vips)
	if !better || kind == rank.NoRouter {
		return kind, better
	}
	return kind, u.noWorse(v, health, node, other)
}

// noWorse reports whether nothing but their ranks would move u from a node back to the other one.
func (u *unit) noWorse(v *View, health map[string]NodeHealth, node, other string) bool {
	n, o := health[node], health[other]
	worse := n.unknown() || n.Flapping || o.Fitter(n) ||
		u.behind(v, health, node) > u.behind(v, health, other) ||
		u.reach(n).Less(u.reach(o)) ||
		u.short(n) && !u.short(o) ||
		u.servesLess(v, n, o)
	return !worse
}

// outranked returns the first of the nodes that should get u from its holder, and why.
func (u *unit) outranked(v *View, health map[string]NodeHealth, nodes []string) (to, why string) {
	for _, name := range nodes {
		if kind, better := u.outranks(v, health, name, u.holder); better {
			return name, u.holder + " " + kind.String()
		}
	}
	return "", ""
}

// Outranked reports whether another node should serve a VIP in place of this one, because of a
// defect of that kind. It is the rule of Placements, for what a node decides without the leader.
func Outranked(v *View, health map[string]NodeHealth, vip, node string, kind rank.Kind) bool {
	own := health[node].Rank
	if own.Level(kind, []string{vip}) == 0 {
		return false
	}
	u := &unit{vips: Unit(v, vip), holder: node}
	return len(u.vips) > 0 && slices.ContainsFunc(v.Nodes, func(n Node) bool {
		by, better := u.outranks(v, health, n.Name, node)
		return better && by == kind && u.can(v, health, n.Name)
	})
}
