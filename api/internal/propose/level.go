package propose

import (
	"context"
	"errors"
	"fmt"

	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// LevelOf returns the highest level above have that a word of conf needs, and that word. Without
// such a word it returns "" and have.
func LevelOf(conf *config.Config, have int) (what string, level int) {
	for level = have; conf != nil; {
		word, needed := conf.NeedsUpgrade(level)
		if word == "" {
			break
		}
		what, level = word, needed
	}
	return what, level
}

func (s *Proposer) LevelObstacle(level int) string {
	if s.opts.Levels == nil {
		return "upgrade all nodes first"
	}
	return s.opts.Levels.Obstacle(level)
}

// RaiseIfPossible raises the cluster's level for an operation that also works below it, unless a
// member cannot follow.
func (s *Proposer) RaiseIfPossible(ctx context.Context, level int) error {
	if s.opts.Views.Get().Level() >= level || s.LevelObstacle(level) != "" {
		return nil
	}
	return s.opts.Levels.Raise(ctx, level)
}

// raiseLevelFor raises the cluster's level if cmd needs that.
func (s *Proposer) raiseLevelFor(ctx context.Context, cmd state.Command) error {
	v := s.opts.Views.Get()
	level := v.Level()
	if level >= state.Level || s.opts.Levels == nil || !v.Founded() {
		return nil
	}
	if early, is := errors.AsType[*state.TooEarly](v.Allows(state.Encode(cmd))); is {
		level = early.Need
	}
	if annotated, is := cmd.(state.Annotated); is {
		cmd = annotated.Command
	}
	if revision, is := cmd.(state.SetConfig); is {
		_, level = LevelOf(s.underAnyName(revision.Text), level)
	}
	if level == v.Level() {
		return nil
	}
	if why := s.opts.Levels.Obstacle(level); why != "" {
		return handler.Outdated(fmt.Errorf("%w: %s", &state.TooEarly{Need: level, Have: v.Level()}, why))
	}
	return s.opts.Levels.Raise(ctx, level)
}

// LevelNotes warns that conf ends the way back from the last upgrade.
func LevelNotes(before *state.View, conf *config.Config) []string {
	what, level := LevelOf(conf, before.Level())
	if what == "" {
		return nil
	}
	return []string{fmt.Sprintf("%s raises the cluster's level to %d, which rules out a downgrade to the previous version", what, level)}
}
