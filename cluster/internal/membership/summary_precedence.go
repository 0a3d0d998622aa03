package membership

import (
	"cmp"
	"slices"

	"github.com/skeinlb/skein/state"
)

// This file is the rule for two sides of which one has sent no inventory, as after a missed
// rotation of the keys. Different versions must reach the same result, so it must never change.

// summaryPrecedence is positive if the history of a goes on, and negative if that of b does.
func summaryPrecedence(a, b *Side) int {
	onlyA, onlyB := a.operatorChanges(b), b.operatorChanges(a)
	return cmp.Or(
		// Keys and nodes that were shut out must not come back.
		cmp.Compare(a.Rotation, b.Rotation),
		compareBools(a.removedMore(b), b.removedMore(a)),
		// If only one side has changes of its own, nothing is lost.
		compareBools(len(onlyA) > 0, len(onlyB) > 0),
		// Both have some, or neither.
		compareBools(a.keepsConfiguration(b), b.keepsConfiguration(a)),
		cmp.Compare(a.Lineage, b.Lineage),
		LastChanged(onlyA).Compare(LastChanged(onlyB)),
		compareBools(a.Serves, b.Serves),
		cmp.Compare(a.Mark.Index, b.Mark.Index),
		cmp.Compare(b.Name, a.Name),
	)
}

// keepsConfiguration reports whether only s has changed the configuration, and no operator has
// typed a takeover on other. A survivor that takes over automatically may be the stale one. Both
// nodes must know this rule, or their verdicts would not match.
func (s *Side) keepsConfiguration(other *Side) bool {
	configures := func(p state.Past) bool { return p.Revision != 0 }
	return s.Text != "" && other.Text != "" && !other.typedTakeover(s) &&
		slices.ContainsFunc(s.operatorChanges(other), configures) &&
		!slices.ContainsFunc(other.operatorChanges(s), configures)
}

// typedTakeover reports whether s has a takeover by an operator that other lacks.
func (s *Side) typedTakeover(other *Side) bool {
	return slices.ContainsFunc(s.History, func(p state.Past) bool {
		begins := func(t state.Takeover) bool { return t.Index == p.Index }
		return p.By != NodeAuthor(s.Name) && slices.ContainsFunc(s.Takeovers, begins) && !slices.ContainsFunc(other.Takeovers, begins)
	})
}

// operatorChanges is changesLostTo without what a node has done by itself, such as an undo.
func (s *Side) operatorChanges(other *Side) []state.Past {
	return slices.DeleteFunc(s.changesLostTo(other), func(p state.Past) bool {
		return p.By == NodeAuthor(s.Name) || p.By == NodeAuthor(other.Name)
	})
}

// summaryLost returns the changes that the loser has to save.
func summaryLost(loser, winner *Side) []state.Past {
	// One deployment may have reached both hosts while they were apart.
	return slices.DeleteFunc(loser.changesLostTo(winner), func(p state.Past) bool {
		return p.Revision != 0 && loser.Text == winner.Text
	})
}
