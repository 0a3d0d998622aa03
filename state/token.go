package state

import (
	"slices"
	"time"
)

// keysLevel is the level from which join tokens end by the calendar and can be revoked, and from
// which the keys of the cluster can be replaced.
const keysLevel = 6

// RevokeToken ends a join token.
type RevokeToken struct {
	ID string
	By string
	At time.Time
}

func (RevokeToken) isCommand() {}

// ReplacesKeys reports whether all members know the commands that end tokens and replace keys.
func (v *View) ReplacesKeys() bool { return v.Level() >= keysLevel }

// Ended reports whether the time that was printed with the token has come. The leader decides this
// by its wall clock, because log time stands still while the cluster is off.
func (t *Token) Ended(now time.Time) bool { return !t.Ends.IsZero() && !now.Before(t.Ends) }

func (v *View) revokeToken(c RevokeToken) Result {
	i, ok := v.token(c.ID)
	if !ok {
		return refuse(BadToken, "there is no join token %q", c.ID)
	}
	v.Tokens = slices.Delete(slices.Clone(v.Tokens), i, i+1)
	return Result{}
}
