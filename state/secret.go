package state

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/limits"
)

// Secret is a value that configurations name as secret("name") and that does not stand in them. It is sealed, as keys of certificates are.
type Secret struct {
	Name  string
	Value []byte `json:",omitempty"` // sealed for SecretPurpose
	Index uint64 // of the command that changed it last
	By    string
	At    time.Time // by the proposer's clock, for people only

	Replaced []byte `json:",omitempty"` // Value before the last change
}

// PutSecret stores a secret, or gives it another value.
type PutSecret struct {
	Name  string
	Value []byte // sealed
	By    string
	At    time.Time
}

// RemoveSecret removes a secret that the configuration does not name.
type RemoveSecret struct {
	Name string
	By   string
	At   time.Time
}

func (PutSecret) isCommand()    {}
func (RemoveSecret) isCommand() {}

// Bounds of the secrets: what every node holds in memory, and what goes into every snapshot.
const (
	maxSecrets = limits.Secrets

	// MaxSecret is the longest value, in bytes: the htpasswd file of a full userlist.
	MaxSecret = limits.SecretBytes

	sealOverhead = 1 << 10 // A sealed value is at most this much longer.

	// A sealed value above smallSecret needs largeSecretLevel, because older versions refuse it.
	smallSecret      = 64<<10 + sealOverhead
	largeSecretLevel = 13
)

// SecretPurpose is what a secret is sealed for, so that none can be put under another name.
func SecretPurpose(name string) string { return "secret " + name }

// Secret returns the secret of that name.
func (v *View) Secret(name string) (Secret, bool) {
	if i, ok := v.secret(name); ok {
		return v.Secrets[i], true
	}
	return Secret{}, false
}

func (v *View) secret(name string) (int, bool) {
	return slices.BinarySearchFunc(v.Secrets, name, func(s Secret, name string) int { return cmp.Compare(s.Name, name) })
}

// HasSecret reports whether the configuration names a secret.
func (s *Scope) HasSecret(name string) bool {
	_, ok := slices.BinarySearch(s.Secrets, name)
	return ok
}

// SecretsIndex is the index of the command that has changed one of the configuration's secrets last; 0: it has none.
func (v *View) SecretsIndex() (newest uint64) {
	for _, name := range v.Scope.Secrets {
		s, _ := v.Secret(name)
		newest = max(newest, s.Index)
	}
	return newest
}

// Fill returns c with the secrets of v in their places, to be served. open opens what is sealed.
func (v *View) Fill(c *config.Config, open func(purpose string, sealed []byte) ([]byte, error)) (*config.Config, error) {
	return c.Fill(func(u config.SecretUse) (string, error) {
		s, ok := v.Secret(u.Name)
		if !ok || u.Env {
			return "", fmt.Errorf("%s: there is no %s", c.Where(u.Pos), u)
		}
		value, err := open(SecretPurpose(u.Name), s.Value)
		if err != nil {
			return "", fmt.Errorf("secret %q: %w", u.Name, err)
		}
		return string(value), nil
	})
}

// missingSecret refuses a configuration that names a secret which is not in the store.
func (v *View) missingSecret(s *Scope) Result {
	for _, name := range s.Secrets {
		if _, ok := v.secret(name); !ok {
			return refuse(UnknownSecret, "the configuration uses secret %q, which does not exist; first `skein secret set %s`", name, name)
		}
	}
	return Result{}
}

// secretBytesBeside returns the size of the values of all secrets but one.
func (v *View) secretBytesBeside(name string) (n int) {
	for _, s := range v.Secrets {
		if s.Name != name {
			n += len(s.Value)
		}
	}
	return n
}

func (v *View) putSecret(c PutSecret) Result {
	i, known := v.secret(c.Name)
	longest := MaxSecret + sealOverhead
	if v.Level() < largeSecretLevel { // An old log must give the same results again.
		longest = smallSecret
	}
	switch {
	case c.Name == "" || len(c.Name) > 63:
		return refuse(Invalid, "a secret's name has 1 to 63 characters")
	case len(c.Value) == 0 || len(c.Value) > longest:
		return refuse(Invalid, "secret %q is empty, or longer than %d bytes", c.Name, longest-sealOverhead)
	case len(c.Value) > smallSecret && v.secretBytesBeside(c.Name)+len(c.Value) > limits.SecretsBytes:
		return refuse(Invalid, "with secret %q, all secrets would have more than %d bytes; remove one that is not in use", c.Name, limits.SecretsBytes)
	case !known && len(v.Secrets) >= maxSecrets:
		return refuse(Invalid, "there are already %d secrets, which is the maximum", maxSecrets)
	}
	s := Secret{Name: c.Name, Value: c.Value, Index: v.Index, By: c.By, At: c.At.UTC()}
	v.Secrets = slices.Clone(v.Secrets)
	if known {
		if v.KeepsReplaced() {
			s.Replaced = v.Secrets[i].Value
		}
		v.Secrets[i] = s
	} else {
		v.Secrets = slices.Insert(v.Secrets, i, s)
	}
	return Result{}
}

func (v *View) removeSecret(c RemoveSecret) Result {
	i, known := v.secret(c.Name)
	switch {
	case !known:
		return refuse(UnknownSecret, "there is no secret %q", c.Name)
	case v.Scope.HasSecret(c.Name):
		return refuse(InUse, "the configuration uses secret %q: delete it there first", c.Name)
	case v.Unconfirmed != nil:
		return refuse(InUse, "revision %d is not confirmed, and the previous one may use secret %q: first `skein confirm`", v.Unconfirmed.Revision, c.Name)
	}
	v.Secrets = slices.Delete(slices.Clone(v.Secrets), i, i+1)
	return Result{}
}

// withoutValues returns copies that show no value, sealed or not.
func withoutValues(all []Secret) []Secret {
	all = slices.Clone(all)
	for i := range all {
		all[i].Value, all[i].Replaced = nil, nil
	}
	return all
}

// IsReverted reports whether RevertSecret has stored the present value of s. Only the history shows
// that, so it is false once the entry has left it.
func (v *View) IsReverted(s Secret) bool {
	return slices.ContainsFunc(v.History, func(p Past) bool { return p.Index == s.Index && p.What == revertedWords(s.Name) })
}

func revertedWords(secret string) string { return "secret " + secret + " rolled back" }
