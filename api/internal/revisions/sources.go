package revisions

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// A change waits for the first answers of its new sources for sourceTime, and asks so many at once.
const (
	sourceTime    = 3 * time.Second
	sourcesAtOnce = 8
)

// emptySources asks the sources that c has and v has not. It returns the cause for each one that
// answers without a server.
func (s *Handlers) emptySources(ctx context.Context, v *state.View, c *config.Config) map[config.Source]string {
	known := map[config.Source]bool{}
	for _, from := range sourcesOf(v.Config) {
		known[from] = true
	}
	written := sourcesOf(c)
	if s.opts.EmptySource == nil || !slices.ContainsFunc(written, func(from config.Source) bool { return !known[from] }) {
		return nil
	}
	filled, err := v.Fill(s.proposer.Parses().Rereading(c), s.opts.Open)
	if err != nil {
		return nil // The validation reports it.
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTime)
	defer cancel()
	var wg sync.WaitGroup
	causes, turns := make([]string, len(written)), make(chan struct{}, sourcesAtOnce)
	for i, from := range sourcesOf(filled) {
		if known[written[i]] {
			continue
		}
		known[written[i]] = true
		turns <- struct{}{}
		wg.Go(func() {
			defer func() { <-turns }()
			causes[i] = s.opts.EmptySource(ctx, from)
		})
	}
	wg.Wait()
	empty := map[config.Source]string{}
	for i, cause := range causes {
		if cause != "" {
			empty[written[i]] = cause
		}
	}
	return empty
}

// unreadableSources describes the new sources of c that give nothing usable.
func (s *Handlers) unreadableSources(ctx context.Context, v *state.View, c *config.Config) (causes []string) {
	if s.opts.Unreadable == nil || len(c.Lists)+len(c.JWTs)+len(sourcesOf(c)) == 0 {
		return nil
	}
	filled, err := v.Fill(s.proposer.Parses().Rereading(c), s.opts.Open)
	if err != nil {
		return nil // The validation reports it.
	}
	for _, err := range s.opts.Unreadable(ctx, filled) {
		causes = append(causes, s.concealer.Text(err.Error()))
	}
	return causes
}

func (s *Handlers) missingNames(ctx context.Context, v *state.View, c *config.Config) map[string]config.Diagnostic {
	if s.opts.MissingNames == nil {
		return nil
	}
	return s.opts.MissingNames(ctx, v.Config, c)
}

// withEmptySources makes the judgement of a change to c know which of its sources give nothing.
func (s *Handlers) withEmptySources(ctx context.Context, v *state.View, c *config.Config) context.Context {
	if propose.Forced(ctx) {
		return ctx
	}
	empty, unreadable := s.emptySources(ctx, v, c), s.unreadableSources(ctx, v, c)
	missing := s.missingNames(ctx, v, c)
	if len(empty)+len(unreadable)+len(missing) == 0 {
		return ctx
	}
	return propose.WithHealth(ctx, &change.Health{EmptySources: empty, UnreadableSources: unreadable, MissingNames: missing})
}

// sourcesOf returns the source of each block that has one, in written order. c may be nil.
func sourcesOf(c *config.Config) (all []config.Source) {
	if c == nil {
		return nil
	}
	for _, b := range c.Backends {
		for _, s := range b.Servers {
			if s.Source != nil {
				all = append(all, *s.Source)
			}
		}
	}
	return all
}
