package tlsterm

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/proto/certkind"
)

// defaults returns the chains for unknown names, as one list for each certificate that may become
// the default. all has the chains of each certificate, in the frontend's order.
//
// The default is the first certificate. But a post-quantum one is the default only if there is no
// classical one, and one that is named for something else only if there is no other. An expired one
// stays the default, because it may be a placeholder that hides the names of the others. It yields
// only to a chain with the same names and kind of key, which shows nothing new.
func defaults(all [][]candidate, now time.Time) (lists [][]candidate) {
	tier := func(chains []candidate) int64 {
		return 2*unless(slices.ContainsFunc(chains, isClassical)) + unless(chains[0].owner != ofSomethingElse)
	}
	if len(all) == 0 {
		return nil
	}
	best := tier(all[0])
	byPurpose := map[string][]candidate{}
	for _, chains := range all {
		best = min(best, tier(chains))
		for _, c := range chains {
			purpose := certkind.Purpose(c.chain.Leaf)
			byPurpose[purpose] = append(byPurpose[purpose], c)
		}
	}
	for _, chains := range all {
		if tier(chains) != best {
			continue
		}
		var list []candidate
		for _, c := range chains {
			purpose := certkind.Purpose(c.chain.Leaf)
			list = append(list, byPurpose[purpose]...)
			delete(byPurpose, purpose) // They have had their turn.
		}
		if list != nil {
			lists = append(lists, list)
		}
		if hasBegun(list, now) {
			break
		}
	}
	return lists
}

func isClassical(c candidate) bool { return !certkind.IsPostQuantum(c.kind) }

// hasBegun reports whether the time has come for a chain that most clients would get from a list.
func hasBegun(list []candidate, now time.Time) bool {
	onlyPostQuantum := !slices.ContainsFunc(list, isClassical)
	return slices.ContainsFunc(list, func(c candidate) bool {
		return (onlyPostQuantum || isClassical(c)) && !now.Before(c.chain.Leaf.NotBefore)
	})
}

// fallback returns the chain for a client whose name no certificate has, or nil if there is none.
func (t *table) fallback(v *visitor) *candidate {
	if len(t.defaults) == 0 {
		return nil
	}
	begun := slices.IndexFunc(t.defaults, func(list []candidate) bool { return hasBegun(list, v.now) })
	first := v.best(t.defaults[max(begun, 0)])
	if first.owner != ofOtherSite {
		return first
	}
	// The host's own site comes before another, unless that would cost it the classical chain.
	var own []candidate
	for _, name := range v.site {
		own = append(own, t.byName[name]...)
	}
	if slices.ContainsFunc(own, isClassical) {
		return v.best(own)
	}
	return first
}
