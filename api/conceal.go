package api

import (
	"bytes"
	"slices"
	"strings"
	"sync"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/state"
)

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
		c.index, c.values = r.Index, secretsIn(r.Text)
	}
	return c.values
}

// secretsIn returns nothing for a large text, whose tokens would take too much memory.
func secretsIn(text []byte) []string {
	if len(text) > maxFormer {
		return nil
	}
	fit, values, _ := config.Withhold(text)
	// A value that is also shown, such as the name of a backend in a map, is no secret.
	return slices.DeleteFunc(values, func(value string) bool { return bytes.Contains(fit, []byte(value)) })
}

// withheld returns the values that a support bundle withholds, and that no text has by chance.
func (s *Server) withheld(more ...string) []string {
	v := s.opts.Views.Get()
	all := slices.Concat(s.storedSecrets(v), s.inConfig.of(v.Revision), secretKeys(v), more)
	all = slices.DeleteFunc(all, func(value string) bool { return !striking(value) })
	slices.SortStableFunc(all, func(a, b string) int { return len(b) - len(a) }) // One may be a part of another.
	return all
}

func without(text string, values []string) string {
	for _, value := range values {
		text = strings.ReplaceAll(text, value, redact.Withheld)
	}
	return redact.Text(text)
}

// conceal returns what a user has typed, without credentials and without what a support bundle
// withholds. It is applied before such a text is logged or stored.
func (s *Server) conceal(text string, more ...string) string {
	if text == "" {
		return ""
	}
	return without(text, s.withheld(more...))
}

// concealEvents does so for events, before they are listed or sent. A server may repeat a secret in
// its answer to a check.
func (s *Server) concealEvents(events []document.Event) []document.Event {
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
