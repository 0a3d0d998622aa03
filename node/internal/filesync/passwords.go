package filesync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/admin/inputfile"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/plaintext"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/nodefile"
	"github.com/skeinlb/skein/state"
)

// A refused password file leaves the previous one in force, with the users that the operator has
// removed. Only the users of this host's own file count here, so that a file that a playbook has
// created empty on the standby changes nothing.

// emptiedFile is the value of a password file that has lost its only user. A secret cannot be empty.
const emptiedFile = "# emptied"

// userNames has the users of a password file on a line each, so that it can be compared.
type userNames string

func usersOf(value []byte) userNames { return userNames(strings.Join(plaintext.Users(value), "\n")) }

func (u userNames) list() []string {
	return strings.FieldsFunc(string(u), func(r rune) bool { return r == '\n' })
}

// storedValue returns the cluster's version of a secret, or nil.
func (a *attempt) storedValue(s secret) []byte {
	have, _ := a.view.Secret(s.Name)
	value, _ := s.keys.Open(state.SecretPurpose(s.Name), have.Value)
	return value
}

// acceptEmptied takes an empty file as the removal of its only user. It takes no more users than
// that, because a failed job leaves an empty file too. A file that is rewritten in place is empty
// for a moment, so it has to stay so for the time between two looks.
func (a *attempt) acceptEmptied(ctx context.Context) {
	s, isSecret := a.source.(secret)
	if !isSecret || !errors.Is(a.readError, nodefile.ErrEmptySecret) {
		return
	}
	if stored := a.storedValue(s); string(stored) != emptiedFile {
		hadOne := len(a.loaded.Users.list()) == 1 && usersOf(stored) == a.loaded.Users
		if !hadOne || !watch.Next(ctx, time.After(lookEvery-time.Since(a.movedAt))) || inputfile.Stamp(a.paths...) != a.stamp {
			return
		}
	}
	a.text, a.readError, a.compared = []byte(emptiedFile), nil, false
	a.sum = s.sum(a.text)
}

// noteUsers remembers the users of a password file that is in force.
func (a *attempt) noteUsers() {
	s, isSecret := a.source.(secret)
	switch {
	case !isSecret:
	case a.moved == inputfile.Missing:
		a.loaded.Users, a.loaded.Lines = "", ""
	case !a.rewritten && a.result.Error == nil && a.sum == a.loaded.Sum:
		if a.users == nil {
			a.users, a.lines = new(usersOf(a.text)), s.lineSums(a.text)
		}
		a.loaded.Users, a.loaded.Lines = *a.users, a.lines
		if a.loaded.Pending.Sum != "" && !a.isFromFiles(s) { // It is to replace `secret set` whole.
			a.loaded.Lines = ""
		}
	}
}

// explainKeptUsers completes the refusal of a file that has lost a user who can still log in, and
// reports whether it is such a file.
func (a *attempt) explainKeptUsers() bool {
	s, isSecret := a.source.(secret)
	refusal := a.result.Error
	_, unreadable := errors.AsType[*fs.PathError](a.readError)
	if !isSecret || refusal == nil || passing(refusal) || unreadable || a.loaded.Users == "" {
		return false
	}
	listed, admitted := plaintext.Users(a.text), plaintext.Users(a.storedValue(s))
	slices.Sort(listed)
	slices.Sort(admitted)
	for _, name := range a.loaded.Users.list() {
		_, isListed := slices.BinarySearch(listed, name)
		if _, isAdmitted := slices.BinarySearch(admitted, name); isAdmitted && !isListed {
			a.result.Error = &document.Error{
				Code: refusal.Code, Message: refusal.Message + "; the users that it has lost can still log in",
				Hint: fmt.Sprintf("write NAME:HASH on a line for each user. To admit none of them, write the line %s:!", name),
			}
			return true
		}
	}
	return false
}
