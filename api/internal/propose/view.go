package propose

import (
	"context"
	"time"

	"github.com/skeinlb/skein/state"
)

// LogLag is how much later than another node this one may learn of what was committed, as a rule.
const LogLag = 500 * time.Millisecond

// Started gives a node that has just started a moment to read what its cluster is. Who asks too early shall wait, not fail.
func (s *Proposer) Started(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	s.opts.Views.Wait(ctx, (*state.View).Founded) // if it does not come, the proposal says why
}

// ViewAt returns this node's view when it has a revision that a client has seen on another node, or
// after a moment.
func (s *Proposer) ViewAt(ctx context.Context, revision uint64) *state.View {
	ctx, cancel := context.WithTimeout(ctx, LogLag)
	defer cancel()
	v, _ := s.opts.Views.Wait(ctx, func(v *state.View) bool { return v.Revision.Number >= revision })
	return v
}

// startTimeout is the time in which a node that has just started reads the data of its cluster.
const startTimeout = 3 * time.Second
