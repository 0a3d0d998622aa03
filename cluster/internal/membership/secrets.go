package membership

import (
	"bytes"
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
)

// StoredSecret describes a secret without its value.
type StoredSecret struct {
	At  time.Time
	Sum string // keyed, so that the value cannot be guessed
}

// Secret is a secret that a loser sends to the winner. It is on the wire.
type Secret struct {
	Name  string
	Value []byte // sealed
}

// ReplacedSecrets returns the sorted names of the secrets that the winner adopts: both sides have
// them, and only the loser has replaced them. The previous value may have leaked.
func ReplacedSecrets(winner, loser *Side) (names []string) {
	if !haveInventories(winner, loser) || !bytes.Equal(winner.Inventory.SealID, loser.Inventory.SealID) {
		return nil
	}
	w, l := branchesOf(winner, loser)
	for name, theirs := range loser.Inventory.Secrets {
		own, has := winner.Inventory.Secrets[name]
		if has && own.Sum != theirs.Sum && l.wrote(theirs.At, own.At) && !w.wrote(own.At, theirs.At) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// wrote reports whether the branch may have stored its version of an object. The versions are given
// by their times.
func (b *branch) wrote(own, theirs time.Time) bool {
	shared := own.Equal(theirs) || hasTime(b.peer.History, own)
	return hasTime(b.entries, own) || b.truncated() && !shared
}

// Secrets returns the secrets of v with these names.
func Secrets(v *state.View, names []string) (all []Secret) {
	for _, name := range names {
		s, _ := v.Secret(name)
		all = append(all, Secret{name, s.Value})
	}
	return all
}
