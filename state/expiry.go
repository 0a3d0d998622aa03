package state

import (
	"maps"
	"slices"
	"time"
)

// ExpireListEntries clears the entries of lists that end at Now or before. The leader proposes it
// by its wall clock, so an entry ends at the time that it shows, also after a restore or an undo.
type ExpireListEntries struct{ Now time.Time }

func (ExpireListEntries) isCommand() {}

func (v *View) expireListEntries(c ExpireListEntries) Result {
	v.Lists = maps.Clone(v.Lists)
	for name, entries := range v.Lists {
		v.Lists[name] = slices.DeleteFunc(slices.Clone(entries), func(e ListEntry) bool { return !e.Until.IsZero() && !e.Until.After(c.Now) })
		if len(v.Lists[name]) == 0 {
			delete(v.Lists, name)
		}
	}
	return Result{}
}

// NextListExpiry returns when the next entry of a list ends, or the zero time if none does.
func (v *View) NextListExpiry() (next time.Time) {
	for _, entries := range v.Lists {
		for _, e := range entries {
			if !e.Until.IsZero() && (next.IsZero() || e.Until.Before(next)) {
				next = e.Until
			}
		}
	}
	return next
}
