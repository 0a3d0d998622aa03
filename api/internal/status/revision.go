package status

import (
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// Revision describes the current revision of v.
func Revision(v *state.View) document.Revision {
	r := document.Revision{Number: v.Revision.Number, Message: redact.Text(v.Revision.Message), Author: v.Revision.Author, At: v.Revision.At, Undo: IsUndo(v, v.Revision)}
	if v.ConfigError != nil {
		r.Error = v.ConfigError.Error()
	}
	return r
}

// IsUndo reports whether the cluster has made r to undo a revision.
func IsUndo(v *state.View, r state.ConfigRevision) bool {
	return v.KindOf(r) == state.ByAutomaticRollback
}

// Confirmation describes the revision that waits to be confirmed, or returns nil. The deadline is
// by the clock of the node that has applied it.
func Confirmation(v *state.View) *document.Confirmation {
	if v.Unconfirmed == nil {
		return nil
	}
	c := &document.Confirmation{Revision: v.Unconfirmed.Revision, Until: v.Revision.At.Add(v.Unconfirmed.Within), Watched: v.Unconfirmed.Watched}
	if back, ok := v.Back(); ok {
		c.Back = back.Number
	}
	return c
}

func (s *summary) judgeConfig(f Input) {
	switch {
	case f.View.ConfigError != nil:
		s.raise(fact.RevisionUnreadable, "", "upgrade all nodes to the same version: `skein cluster upgrade`; `skein version` shows this node's",
			"revision %d was written for another version: %v", s.Revision.Number, f.View.ConfigError).
			briefly("%s cannot read revision %d", f.Self, s.Revision.Number)
	case s.Revision.Number == 0:
		s.raise(fact.NoConfiguration, "", s.firstConfigurationHint(), "no configuration was applied yet, so no port is open").
			briefly("no configuration yet")
	}
}

// judgeConfirmation tells who does not know of it that the configuration is there on trial.
func (s *summary) judgeConfirmation(f Input) {
	if c := Confirmation(f.View); c != nil {
		s.Confirmation = c
		if c.Watched {
			s.alarm(fact.RevisionWatched, "", "`skein confirm` keeps it without waiting", "revision %d is being watched until %s; on errors it is rolled back to revision %d", c.Revision, c.Until.UTC().Format("15:04:05 MST"), c.Back)
			return
		}
		s.alarm(fact.RevisionUnconfirmed, "", "`skein confirm` keeps it", "revision %d is not confirmed; at %s it is rolled back to revision %d", c.Revision, c.Until.UTC().Format("15:04:05 MST"), c.Back)
	}
}
