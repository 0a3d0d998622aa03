package state

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// RevisionKind is the kind of command that has made a revision.
type RevisionKind string

// These kinds are stored, and never change.
const (
	ByApply             RevisionKind = "apply"
	ByReload            RevisionKind = "reload"
	ByRollback          RevisionKind = "rollback"
	ByAutomaticRollback RevisionKind = "automatic_rollback"
	ByRestore           RevisionKind = "restore"
	// ByServerCommand is `server add` or `server remove` up to version 0.11.0, which edited the text.
	ByServerCommand RevisionKind = "server_command"
)

// IsRollback reports whether k is a rollback, by an operator or by the cluster.
func (k RevisionKind) IsRollback() bool { return k == ByRollback || k == ByAutomaticRollback }

// FilesAuthor and a node's name are the author of the changes from that node's files.
const FilesAuthor = "files@"

// These are the formats in which released versions store the messages of their own revisions, so
// they never change.
var (
	serverCommandMessage = regexp.MustCompile(`^server \S+/\S+ (added|removed)(: |$)`)
	restoreMessage       = regexp.MustCompile(`^restored: revision \d+ of `)
)

// KindOf returns the kind of command that has made a stored revision. Below EntryLevel no revision
// records it, because the replicas of an older version could not. The kind then follows from what
// all versions store. That is exact, except that an apply of an earlier text counts as a rollback
// once another revision has followed it.
func (v *View) KindOf(r ConfigRevision) RevisionKind {
	switch {
	case r.Kind != "":
		return r.Kind
	case strings.HasPrefix(r.Author, FilesAuthor):
		return ByReload
	case restoreMessage.MatchString(r.Message):
		return ByRestore
	case serverCommandMessage.MatchString(r.Message):
		return ByServerCommand
	}
	previous, _ := v.FormerRevision(r.Number - 1)
	_, returns := v.lastWithTextOf(r)
	_, undone := v.HadText(previous.Text)
	isLatest := r.Number == v.Revision.Number
	switch {
	case strings.HasPrefix(r.Author, "node ") && (returns || isLatest && undone):
		return ByAutomaticRollback
	case isLatest && undone, !isLatest && returns && !v.bringsBack(r, previous):
		return ByRollback
	}
	return ByApply
}

// bringsBack reports whether r has the text that the revision before it has rolled back.
func (v *View) bringsBack(r, previous ConfigRevision) bool {
	undone, stored := v.FormerRevision(previous.Number - 1)
	return stored && bytes.Equal(undone.Text, r.Text) && v.KindOf(previous).IsRollback()
}

// lastWithTextOf returns the number of the newest stored revision before r that has its text.
func (v *View) lastWithTextOf(r ConfigRevision) (number uint64, found bool) {
	for _, e := range slices.Backward(v.Revisions) {
		if e.Number < r.Number && bytes.Equal(e.Text, r.Text) {
			return e.Number, true
		}
	}
	return 0, false
}

// SourceOfText returns the revision that has brought the running text, apart from rollbacks to it.
func (v *View) SourceOfText() ConfigRevision {
	r := v.Revision
	for v.KindOf(r).IsRollback() {
		number, found := v.lastWithTextOf(r)
		if !found {
			break
		}
		r, _ = v.FormerRevision(number)
	}
	return r
}

// StandingAt returns the newest revision up to a log index that no later rollback has undone.
func (v *View) StandingAt(index uint64) (_ ConfigRevision, stored bool) {
	r, stored := v.FormerRevision(v.Revision.Number)
	for stored && r.Index > index {
		previous := r.Number - 1
		if v.KindOf(r).IsRollback() {
			previous, _ = v.lastWithTextOf(r)
		}
		r, stored = v.FormerRevision(previous)
	}
	return r, stored
}

// Rollback is a revision with those that it has taken back.
type Rollback struct {
	ConfigRevision
	Undone []ConfigRevision // the newest first
	Since  []ConfigRevision // later ones that are not undone themselves, the newest first
}

// OpenRollbacks returns the stored rollbacks after which no host's file has run, the newest first.
// A revision that is rolled back itself does not count, so a failed correction ends no rollback.
func (v *View) OpenRollbacks() (all []Rollback) {
	var since []ConfigRevision
	r, stored := v.FormerRevision(v.Revision.Number)
	for stored && v.KindOf(r) != ByReload {
		previous := r.Number - 1
		if v.KindOf(r).IsRollback() {
			previous, _ = v.lastWithTextOf(r)
			one := Rollback{ConfigRevision: r, Since: slices.Clone(since)}
			for _, e := range slices.Backward(v.Revisions) {
				// To undo a rollback takes back nothing that a file has brought.
				if previous < e.Number && e.Number < r.Number && !v.KindOf(e).IsRollback() {
					one.Undone = append(one.Undone, e)
				}
			}
			all = append(all, one)
		}
		since = append(since, r)
		r, stored = v.FormerRevision(previous)
	}
	return all
}
