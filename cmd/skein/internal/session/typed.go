package session

import (
	"errors"
	"strings"

	"filippo.io/age"

	"github.com/skeinlb/skein/internal/base/plaintext"
)

// FirstLine is the first line of a file or of standard input without its end, decoded by its
// byte-order mark. Passphrases, passwords and tokens are typed elsewhere, too.
func FirstLine(b []byte) string {
	line, _, _ := strings.Cut(string(plaintext.UTF8(b)), "\n")
	return strings.TrimRight(line, "\r")
}

// AnyOf opens what one of several passphrases opens.
type AnyOf []age.Identity

// Unwrap is for package age.
func (a AnyOf) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	for _, one := range a {
		if key, err := one.Unwrap(stanzas); !errors.Is(err, age.ErrIncorrectIdentity) {
			return key, err
		}
	}
	return nil, age.ErrIncorrectIdentity
}
