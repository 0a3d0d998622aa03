package propose

import (
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/memory"
	"github.com/skeinlb/skein/state"
)

// Parses returns the cache that all steps of a change share.
func (s *Proposer) Parses() *config.Parses { return s.opts.Parses }

// ParseNext parses a text that is to follow the revision of v.
func (s *Proposer) ParseNext(v *state.View, file, text string) (*config.Config, config.Diagnostics) {
	conf, found, _ := s.Parses().ParseWithin(file, []byte(text), v.Revision.Text, memory.ReadLimit().Budget())
	return conf, found
}

// ParseEdited is ParseNext for the text of v in which a command has changed a server. An older
// version may have stored lines that a new file must not have. They do not block the command.
func (s *Proposer) ParseEdited(v *state.View, file, text string) (*config.Config, config.Diagnostics) {
	conf, found := s.ParseNext(v, file, text)
	if conf != nil {
		return conf, found
	}
	_, stored := config.ParseNext(file, v.Revision.Text, func() []byte { return v.Revision.Text })
	isNewError := func(d config.Diagnostic) bool {
		sameError := func(o config.Diagnostic) bool { return o.Severity == config.Error && o.Line == d.Line }
		return d.Severity == config.Error && !slices.ContainsFunc(stored, sameError)
	}
	if slices.ContainsFunc(found, isNewError) {
		return nil, found
	}
	return s.Parses().Parse(file, []byte(text))
}

// asStored returns the configuration of a text that has no file, or nil if it has errors.
func (s *Proposer) asStored(text []byte) *config.Config {
	conf, _ := s.Parses().Parse("configuration", text)
	return conf
}

// underAnyName is asStored for a caller that shows no positions. The state machine then uses the
// same result.
func (s *Proposer) underAnyName(text []byte) *config.Config {
	conf, _ := s.Parses().Stored(text)
	return conf
}
