package state

import (
	"regexp"
)

// accessChangeLevel is the level from which the history stores Past.Access. Below it, older members
// would compute another state.
const accessChangeLevel = 11

// AccessChange is what an entry of the history has done to a user or a token. When two histories
// meet, it shows which access must not return.
type AccessChange struct {
	User     string   `json:",omitempty"`
	Token    string   `json:",omitempty"` // the ID of a revoked one; without User, of a join token
	Added    bool     `json:",omitempty"`
	Removed  bool     `json:",omitempty"` // the user
	Role     UserRole `json:",omitempty"` // that was set
	Password bool     `json:",omitempty"` // One was set.
}

// olderAccessEntry is the format in which levels 3 to 10 store these changes. It is part of the
// replicated state of released versions, so it never changes.
var olderAccessEntry = regexp.MustCompile(`^(?:(?:cluster: join|user (.+):) token (\S+) revoked|` +
	`user (.+)(?:( added,|:) (viewer|operator|admin)|( removed|: another password)))$`)

// AccessChange returns p.Access, also for an entry from below level 11. Such an entry is not
// complete if it sets a role, because it omits a password that was set with it.
func (p Past) AccessChange() (c AccessChange, complete bool) {
	if p.Access != (AccessChange{}) {
		return p.Access, true
	}
	m := olderAccessEntry.FindStringSubmatch(p.What)
	if m == nil {
		return c, true
	}
	c = AccessChange{User: m[1] + m[3], Token: m[2], Added: m[4] == " added,", Role: UserRole(m[5]), Removed: m[6] == " removed"}
	c.Password = c.Added || m[6] == ": another password"
	return c, c.Role == "" || c.Added
}
