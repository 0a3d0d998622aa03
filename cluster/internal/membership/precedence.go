package membership

import (
	"cmp"
	"slices"

	"github.com/skeinlb/skein/state"
)

// Wins reports whether the history of own continues, given that the two have diverged.
func Wins(own, other *Side) bool { return precedence(own, other) > 0 }

func haveInventories(a, b *Side) bool { return a.Inventory != nil && b.Inventory != nil }

// precedence is positive if the history of a continues, and negative if that of b does.
//
// The winner's takeover must not reverse the result, or the nodes would take over in turns. It only
// raises the winner's lineage, and may cancel changes of the loser.
func precedence(a, b *Side) int {
	if !haveInventories(a, b) {
		return summaryPrecedence(a, b)
	}
	x, y := branchesOf(a, b)
	ofX, ofY := x.changes(), y.changes()
	return cmp.Or(
		// Keys and nodes that were shut out must not come back.
		cmp.Compare(a.Rotation, b.Rotation),
		compareBools(a.removedMore(b), b.removedMore(a)),
		// If only one side has changes of its own, nothing is lost.
		compareBools(ofX.any(), ofY.any()),
		cmp.Compare(x.lastTakeover(Typed), y.lastTakeover(Typed)),
		compareBools(len(ofX.revisions) > 0, len(ofY.revisions) > 0),
		x.compareTimes(ofX.configured, ofY.configured),
		x.compareTimes(LastChanged(ofX.others), LastChanged(ofY.others)),
		compareBools(x.outlasts(), y.outlasts()),
		// The histories are equivalent. The newer lineage spares a takeover.
		cmp.Compare(a.Lineage, b.Lineage),
		compareBools(a.Serves, b.Serves),
		cmp.Compare(a.Mark.Index, b.Mark.Index),
		cmp.Compare(b.Name, a.Name),
	)
}

// outlasts reports whether b has a whole log, and its peer has continued from a snapshot.
func (b *branch) outlasts() bool {
	return !b.LostLog && b.lastTakeover(FromSnapshot) == 0 && b.peer.lastTakeover(FromSnapshot) != 0
}

// Lost returns the changes that the loser has to save.
func Lost(loser, winner *Side) []state.Past {
	if !haveInventories(loser, winner) {
		return summaryLost(loser, winner)
	}
	b, _ := branchesOf(loser, winner)
	own := b.changes()
	lost := own.others
	if loser.Inventory.Settings != winner.Inventory.Settings {
		lost = append(lost, own.unverified...)
	}
	if len(lost) == 0 && b.truncated() { // Adopted bans may have pushed a lost change out of the history.
		lost = own.adopted
	}
	for _, r := range own.revisions {
		entry := state.Past{Index: r.Index, At: r.At, By: r.By, What: "configuration", Revision: r.Number}
		if i := slices.IndexFunc(b.entries, func(p state.Past) bool { return p.Index == r.Index }); i >= 0 {
			entry = b.entries[i]
		}
		lost = append(lost, entry)
	}
	slices.SortFunc(lost, func(p, q state.Past) int { return cmp.Compare(p.Index, q.Index) })
	return lost
}
