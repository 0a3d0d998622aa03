// Package subject names the objects that a change, an event or an incident concerns, so that these
// can be chosen by site.
package subject

import (
	"iter"
	"slices"
	"strings"
)

// Subject names an object: "backend shop".
type Subject string

// Kind is the first word of a Subject.
type Kind string

// The kinds of objects that can belong to a site.
const (
	Site        Kind = "site"
	Traffic     Kind = "traffic" // It has the name under which a site is counted.
	Frontend    Kind = "frontend"
	Backend     Kind = "backend"
	VIP         Kind = "vip"
	Certificate Kind = "certificate"
	List        Kind = "list"
	Map         Kind = "map"
	Split       Kind = "split"
)

// Everything may concern any site. Nothing concerns none, as a changed comment does.
const Everything, Nothing Subject = "*", "-"

// Named returns the subject of the object of this kind.
func (k Kind) Named(name string) Subject { return Subject(string(k) + " " + name) }

// Set is a set with one Subject on each line. It is a string so that what has it stays
// comparable. The history stores it, so its form must not change.
type Set string

// mostInSet bounds the size of the history. A larger set becomes Everything.
const mostInSet = 64

// Join returns the set of some subjects.
func Join(all ...Subject) Set {
	lines := make([]string, len(all))
	for i, s := range all {
		lines[i] = string(s)
	}
	slices.Sort(lines)
	if lines = slices.Compact(lines); len(lines) > mostInSet || slices.Contains(all, Everything) {
		return Set(Everything)
	}
	return Set(strings.Join(lines, "\n"))
}

// SetOf returns the set of some objects of one kind.
func SetOf(kind Kind, names ...string) Set {
	all := make([]Subject, len(names))
	for i, name := range names {
		all[i] = kind.Named(name)
	}
	return Join(all...)
}

// All yields the members of s.
func (s Set) All() iter.Seq[Subject] {
	return func(yield func(Subject) bool) {
		for line := range strings.SplitSeq(string(s), "\n") {
			if line != "" && !yield(Subject(line)) {
				return
			}
		}
	}
}
