package membership

import (
	"cmp"
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
)

// Revocations returns the commands by which the winner ends the access that the loser has ended.
// The caller gives each PutUser a session key. After them, Revocations returns none.
//
// The state has no tombstones. What only the winner has was either revoked by the loser or created
// by the winner, and one complete branch is enough to tell. If both are truncated, access ends.
func Revocations(winner, loser *Side) (commands []state.Command) {
	if !haveInventories(winner, loser) {
		return nil
	}
	w, l := branchesOf(winner, loser)
	for _, own := range w.Inventory.Users {
		i := slices.IndexFunc(l.Inventory.Users, func(u state.User) bool { return u.Name == own.Name })
		removal := state.RemoveUser{Name: own.Name}
		created := w.created(own)
		removed := l.last(func(c state.AccessChange) bool { return c.User == own.Name && c.Removed })
		if i < 0 {
			if l.compareTimes(removed, created) > 0 || l.truncated() && created.IsZero() {
				commands = append(commands, removal)
			}
			continue
		}
		theirs := l.Inventory.Users[i]
		commands = append(commands, w.restrictions(own, theirs)...)
		for _, t := range own.Tokens {
			_, kept := theirs.Token(t.ID)
			revocation := state.RemoveUserToken{User: own.Name, ID: t.ID}
			mayBeRevoked := l.truncated() || !removed.IsZero() || l.revoked(own.Name, t.ID)
			if !kept && mayBeRevoked && !hasTime(w.entries, t.At) {
				commands = append(commands, revocation)
			}
		}
	}
	for _, id := range w.Inventory.JoinTokens {
		revocation := state.RevokeToken{ID: id}
		if !slices.Contains(l.Inventory.JoinTokens, id) && (l.truncated() || l.revoked("", id)) {
			commands = append(commands, revocation)
		}
	}
	return commands
}

// restrictions returns the lower role and the newer password that b takes from its peer's user.
func (b *branch) restrictions(own, theirs state.User) (commands []state.Command) {
	if !b.peer.edited(theirs, own) {
		return nil
	}
	onlyPeer := !b.edited(own, theirs)
	if !theirs.Role.Covers(own.Role) {
		lowers := func(c state.AccessChange) bool { return c.User == own.Name && c.Role == theirs.Role }
		setByPeer := !b.peer.last(lowers).IsZero() || !b.peer.created(own).IsZero()
		if onlyPeer || setByPeer || b.peer.truncated() {
			commands = append(commands, state.PutUser{Name: own.Name, Role: theirs.Role, At: b.Now})
		}
	}
	hash := theirs.Hash
	if !onlyPeer && own.Hash != theirs.Hash {
		hash = b.newerPassword(own, theirs)
	}
	if hash != own.Hash {
		commands = append(commands, state.PutUser{Name: own.Name, Hash: hash, At: b.Now})
	}
	return commands
}

// lockedHash is a well-formed bcrypt hash to which no password is known.
const lockedHash = "$2a$10$....................................................."

// newerPassword returns the hash for a user that both sides may have edited.
func (b *branch) newerPassword(own, theirs state.User) string {
	order := cmp.Or(
		b.compareTimes(b.passwordSet(own), b.peer.passwordSet(theirs)),
		compareBools(b.mayHidePassword(own), b.peer.mayHidePassword(theirs)),
	)
	if order == 0 && b.passwordSet(own).IsZero() {
		return lockedHash // The later edit may have changed only the role, and kept a revoked password.
	}
	if cmp.Or(order, b.compareTimes(own.At, theirs.At)) < 0 {
		return theirs.Hash
	}
	return own.Hash
}

// edited reports whether the branch may have written its version of a user.
func (b *branch) edited(own, theirs state.User) bool {
	return b.wrote(own.At, theirs.At)
}

func hasTime(entries []state.Past, at time.Time) bool {
	return slices.ContainsFunc(entries, func(p state.Past) bool { return p.At.Equal(at) })
}

// created returns when the branch has added a user of that name, or the zero time.
func (b *branch) created(u state.User) time.Time {
	return b.last(func(c state.AccessChange) bool { return c.User == u.Name && c.Added })
}

func (b *branch) passwordSet(u state.User) time.Time {
	return b.last(func(c state.AccessChange) bool { return c.User == u.Name && c.Password })
}

// mayHidePassword reports whether the branch may have set a password that passwordSet misses.
func (b *branch) mayHidePassword(u state.User) bool {
	return b.truncated() || slices.ContainsFunc(b.entries, func(p state.Past) bool {
		c, complete := p.AccessChange()
		return c.User == u.Name && !complete
	})
}

// revoked reports whether the branch has revoked a token. A join token has no user.
func (b *branch) revoked(user, id string) bool {
	return !b.last(func(c state.AccessChange) bool { return c.User == user && c.Token == id }).IsZero()
}

// last returns the time of the branch's last change of access that matches, or the zero time.
func (b *branch) last(matches func(state.AccessChange) bool) time.Time {
	for _, p := range slices.Backward(b.entries) {
		if c, _ := p.AccessChange(); matches(c) {
			return p.At
		}
	}
	return time.Time{}
}
