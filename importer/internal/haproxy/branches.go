package haproxy

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// branches resolves `.if`. Its condition depends on the host that runs haproxy, so the first branch
// is converted. No branch may open anything: the guards of all count, and the exceptions of none.
func (r *reader) branches(lines []line) (kept []line) {
	var later []bool // Each open .if has an entry, which is true behind its first branch.
	foreign := false // The lines belong to a section that is left out.
	for _, l := range lines {
		switch n := len(later); l.words[0] {
		case ".if":
			r.note(l, draft.Decide, "skein has no conditions in its file: the first branch was converted, with the refusals of all branches, and without `acl`, `allow` and `accept`",
				"delete the branches that do not apply, and import again")
			later = append(later, false)
		case ".elif", ".else":
			if n > 0 {
				later[n-1] = true
			}
		case ".endif":
			later = later[:max(n-1, 0)]
			foreign = foreign && slices.Contains(later, true)
		case ".notice", ".warning", ".alert", ".diag":
		default:
			skipped := slices.Contains(later, true)
			if slices.Contains(sectionKinds, strings.ToLower(l.words[0])) && skipped {
				foreign = true
			}
			if n == 0 || !skipped && !excepts(l) || !foreign && guards(l) {
				kept = append(kept, l)
			} else if !foreign && l.words[0] == "acl" { // Other lines of this name are not the whole of it.
				l.words = []string{"acl", l.word(1), ".if"}
				kept = append(kept, l)
			}
		}
	}
	return kept
}

// excepts reports whether a line may exempt requests from a guard.
func excepts(l line) bool {
	switch strings.ToLower(l.words[0]) {
	case "acl", "reqallow", "reqiallow", "reqpass", "reqipass":
		return true
	case "http-request":
		return l.word(1) == "allow"
	}
	return strings.EqualFold(l.words[0], "tcp-request") && l.word(2) == "accept"
}
