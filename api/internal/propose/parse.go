package propose

import (
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/config/parsecache"
	"github.com/skeinlb/skein/internal/base/memory"
	"github.com/skeinlb/skein/state"
)

// Parses returns the cache that all steps of a change share.
func (s *Proposer) Parses() *parsecache.Parses { return s.opts.Parses }

// ParseNext parses a text that is to follow the revision of v.
func (s *Proposer) ParseNext(v *state.View, file, text string) (*config.Config, config.Diagnostics) {
	conf, found, _ := s.Parses().ParseWithin(file, []byte(text), v.Revision.Text, memory.ReadLimit().Budget())
	return conf, found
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

// completed returns cmd as it is to follow v. A revision then depends on all settings of v, and a
// ban with an end on the other bans.
func (s *Proposer) completed(v *state.View, cmd state.Command, parse state.Parser) state.Command {
	switch c := cmd.(type) {
	case state.SetConfig:
		conf := parse(c.Text)
		if v.Level() < state.RenamedTableLevel && s.ContinuesTables(v) { // That may raise the level.
			c = v.WithContinuedTables(c, conf)
		}
		return v.Complete(c, conf, parse)
	case state.SetList:
		return v.WithoutShorterBans(c)
	}
	return cmd
}

// dependsOnView reports whether completed may change cmd.
func dependsOnView(cmd state.Command) bool {
	c, isList := cmd.(state.SetList)
	return state.IsRevision(cmd) || isList && c.IsTimedBan()
}

// ContinuesTables reports whether a renamed site can keep its sticky table.
func (s *Proposer) ContinuesTables(v *state.View) bool {
	return v.Level() >= state.RenamedTableLevel || s.LevelObstacle(state.RenamedTableLevel) == ""
}
