package state

import (
	"cmp"
	"maps"
	"slices"
)

// SetKeeper makes a node a keeper, or ends that. A keeper may stay with the chosen servers of
// balance = "single" while it hears no other node, so no choice is settled without it. Only the
// node itself proposes this.
type SetKeeper struct {
	Node  string
	Keeps bool `json:",omitempty"`

	// Resigned is the newest epoch under which the node has stopped being a keeper. Only an entry
	// up to it is removed, and a new entry is above it.
	Resigned Epoch `json:",omitzero"`
}

func (SetKeeper) isCommand() {}

func (v *View) setKeeper(c SetKeeper) Result {
	if _, ok := v.node(c.Node); !ok {
		return refuse(UnknownNode, "node %q is not a member", c.Node)
	}
	if v.Keepers[c.Node].Compare(c.Resigned) > 0 {
		return refuse(StaleEpoch, "node %q has become a keeper in the meantime", c.Node)
	}
	if c.Keeps {
		v.Keepers = with(v.Keepers, c.Node, v.nextEpoch(c.Resigned))
	} else {
		v.dropKeeper(c.Node)
	}
	return Result{}
}

func (v *View) dropKeeper(node string) {
	v.Keepers = maps.Clone(v.Keepers)
	delete(v.Keepers, node)
	if len(v.Keepers) == 0 {
		v.Keepers = nil // A snapshot restores it so.
	}
}

// appointKeepers is called when the cluster reaches KeeperLevel. It appoints the two oldest nodes,
// because a stored log must give the same result again.
func (v *View) appointKeepers() {
	if len(v.Choices) == 0 {
		return
	}
	oldest := slices.SortedStableFunc(slices.Values(v.Nodes), func(a, b Node) int { return cmp.Compare(a.JoinedIndex, b.JoinedIndex) })
	for _, n := range oldest[:min(2, len(oldest))] {
		v.Keepers = with(v.Keepers, n.Name, v.nextEpoch(Epoch{}))
	}
}
