// Package conceal removes secrets from texts before they are logged, stored or sent.
package conceal

import (
	"bytes"
	"slices"
	"strings"
	"sync"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// Options is what this package needs. api.Options describes the fields with the same names.
type Options struct {
	Views *watch.Value[*state.View]
	Open  func(purpose string, sealed []byte) ([]byte, error)
}

// Concealer withholds the secrets of the cluster's current state.
type Concealer struct {
	opts Options

	inConfig  configSecrets
	ofViewers viewerSecrets
}

// New returns the Concealer for o.
func New(o Options) *Concealer {
	return &Concealer{opts: o}
}

// configSecrets remembers what a support bundle withholds of the configuration.
type configSecrets struct {
	mu sync.Mutex
	// mu guards the following.
	index  uint64 // of the revision
	values []string
}

func (c *configSecrets) of(r state.ConfigRevision) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.index != r.Index {
		c.index, c.values = r.Index, SecretsIn(r.Text)
	}
	return c.values
}

// SecretsIn returns nothing for a large text, whose tokens would take too much memory.
func SecretsIn(text []byte) []string {
	if len(text) > MaxFormer {
		return nil
	}
	return hiddenIn(text)
}

func hiddenIn(text []byte) []string {
	fit, values, _ := config.Withhold(text)
	// A value that is also shown, such as the name of a backend in a map, is no secret.
	return slices.DeleteFunc(values, func(value string) bool { return bytes.Contains(fit, []byte(value)) })
}

// withheld returns the values that a support bundle withholds, and that no text has by chance.
func (s *Concealer) withheld(more ...string) []string {
	v := s.opts.Views.Get()
	all := slices.Concat(s.StoredSecrets(v), s.inConfig.of(v.Revision), SecretKeys(v), more)
	all = slices.DeleteFunc(all, func(value string) bool { return !Striking(value) })
	slices.SortStableFunc(all, func(a, b string) int { return len(b) - len(a) }) // One may be a part of another.
	return all
}

func without(text string, values []string) string {
	for _, value := range values {
		text = strings.ReplaceAll(text, value, redact.Withheld)
	}
	return redact.Text(text)
}

// Text returns what a user has typed, without credentials and without what a support bundle
// withholds. It is applied before such a text is logged or stored.
func (s *Concealer) Text(text string, more ...string) string {
	if text == "" {
		return ""
	}
	return without(text, s.withheld(more...))
}

// Events does so for events, before they are listed or sent. A server may repeat a secret in
// its answer to a check.
func (s *Concealer) Events(events []document.Event) []document.Event {
	if len(events) == 0 {
		return nil
	}
	values := s.withheld()
	events = slices.Clone(events)
	for i := range events {
		e := &events[i]
		e.What, e.Why = without(e.What, values), without(e.Why, values)
	}
	return events
}

// MaxFormer bounds a former configuration whose secrets are looked for too.
const MaxFormer = 64 << 10

// StoredSecrets are the values of `skein secret set`. skein writes none anywhere, but a server may repeat one in an answer to a check.
func (s *Concealer) StoredSecrets(v *state.View) (values []string) {
	for _, one := range v.Secrets {
		for _, sealed := range [][]byte{one.Value, one.Replaced} {
			if value, err := s.opts.Open(state.SecretPurpose(one.Name), sealed); err == nil {
				values = append(values, string(value))
			}
		}
	}
	return values
}

// SecretKeys are the keys that commands have given to maps with which clients may log in.
func SecretKeys(v *state.View) (keys []string) {
	for name, entries := range v.Maps {
		if v.HasSecretKeys(name) {
			for _, e := range entries {
				keys = append(keys, e.Key)
			}
		}
	}
	for _, p := range v.History {
		_, more := v.Withhold(p)
		keys = append(keys, more...)
	}
	return keys
}

// Striking says that a text does not stand in others by chance, as words and short numbers do.
func Striking(s string) bool {
	mixed := strings.ContainsAny(s, "0123456789") && strings.ToLower(s) != strings.ToUpper(s) || strings.ToLower(s) != s
	return len(s) >= 12 || len(s) >= 6 && mixed
}
