package draft

import (
	"cmp"
	"regexp"
	"slices"
)

// Kind says how much a note matters.
type Kind string

// The kinds of notes, those first that somebody has to look at.
const (
	Decide  Kind = "decide"  // could not be carried over, and matters: somebody has to say how it goes on
	Changed Kind = "changed" // carried over, and not quite the same
	Dropped Kind = "dropped" // left out, because skein does it by itself or has no use for it
)

// Place is a line of a file.
type Place struct {
	File string
	Line int
}

// Note is one thing that was not carried over as it was.
type Note struct {
	Place
	Kind Kind
	What string // the words of the file that it is about
	Why  string
	Way  string // what to do; "" where there is nothing to do

	Task bool // Way is a step that has to be taken before the switch.
}

// Notes are what is to be said of an import.
type Notes struct {
	all  []Note
	seen map[Note]bool
}

// Add keeps a note once: a line of `defaults` counts for every section below it.
func (n *Notes) Add(note Note) {
	if n.seen == nil {
		n.seen = map[Note]bool{}
	}
	if !n.seen[note] {
		n.seen[note] = true
		n.all = append(n.all, note)
	}
}

// Has reports whether there is a note of that kind.
func (n *Notes) Has(k Kind) bool {
	return slices.ContainsFunc(n.all, func(o Note) bool { return o.Kind == k })
}

// outage matches the words by which notes say that clients fail until the operator acts.
var outage = regexp.MustCompile(`until (you decide|then)|no client gets|skein refuses|service cannot use|responds with 404|skein (cert import|secret) `)

// rank orders notes by their kind. Within one, what breaks comes first, and routine remarks last.
func (n Note) rank() int {
	rank := 3 * slices.Index([]Kind{Decide, Changed, Dropped}, n.Kind)
	switch {
	case slices.Contains(routine, Caveat{n.Why, n.Way}):
		return rank + 2
	case n.Kind == Dropped || !outage.MatchString(n.Why+" "+n.Way):
		return rank + 1
	}
	return rank
}

// Sorted returns all notes by their rank, and then in the order of the files.
func (n *Notes) Sorted() []Note {
	rank := map[Note]int{}
	for _, note := range n.all {
		rank[note] = note.rank()
	}
	slices.SortStableFunc(n.all, func(a, b Note) int {
		return cmp.Or(cmp.Compare(rank[a], rank[b]), cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line))
	})
	return n.all
}
