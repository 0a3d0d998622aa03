package single

import (
	"slices"

	"github.com/skeinlb/skein/state"
)

// keeper is whether this node stays open without a lease. With fewer than three voters, a lease
// would end with the loss of one node, so the balancers become keepers.
//
// Invariant: while keeps is true here or in the node's file, the log has the node among its keepers,
// unless an operator has declared it to be off. So a node begins after the log, and ends before it.
type keeper struct {
	keeps    bool
	resigned state.Epoch // Entries of the log up to this one are void.
}

// mayKeep reports whether nothing speaks against this node as a keeper. A drained node is about to
// be stopped, and would then block every choice.
func (c cluster) mayKeep() bool {
	_, drained := c.drained[c.self]
	balances := slices.ContainsFunc(c.members, func(n state.Node) bool { return n.Name == c.self && n.Role == state.Balancer })
	return !c.oldLog && balances && !drained && len(c.voters) < 3
}

// follow brings k in line with the log. Until the node is synced, its file is newer than its log.
func (k *keeper) follow(v *state.View, c cluster, synced bool) {
	entry := v.Keepers[c.self]
	if !c.mayKeep() && entry.Compare(k.resigned) > 0 {
		k.keeps, k.resigned = false, entry
	}
	if synced {
		k.keeps = entry.Compare(k.resigned) > 0
	}
}

// keeperCommands returns the command that makes this node a keeper or ends that, if one is due.
func (s *Switch) keeperCommands(v *state.View, c cluster) []state.Command {
	_, listed := v.Keepers[c.self]
	needed := len(s.gates) > 0 && len(c.members) > 1 && len(c.voters) > 0
	switch {
	case s.keeper.keeps:
	case c.mayKeep() && needed && s.synced:
		return []state.Command{state.SetKeeper{Node: c.self, Keeps: true, Resigned: s.keeper.resigned}}
	case !c.mayKeep() && listed && !s.store.mayKeep:
		return []state.Command{state.SetKeeper{Node: c.self, Resigned: s.keeper.resigned}}
	}
	return nil
}
