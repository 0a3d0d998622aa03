// Package propose is the one way from the API into the replicated log.
//
// Propose refuses a change that has a credential in it, fails a test block or takes a service down,
// and drops one that has no effect. Only the two commands of unchecked.go skip these checks. The
// context of a request carries its message, its force and its conditions.
package propose

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/conceal"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/config/parsecache"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// Options is what this package needs. api.Options describes the fields with the same names.
type Options struct {
	Self         string
	Views        *watch.Value[*state.View]
	Proposer     Log
	Peers        peers.Network
	Log          *slog.Logger
	Test         func(*state.View) config.Diagnostics
	Derive       func(before, after *state.View) ([]document.EffectFinding, error)
	Replay       func(before, after *state.View) (*document.Effect, error)
	TakeOverPair func(context.Context)
	Levels       Levels
	Parses       *parsecache.Parses
}

// Proposer judges changes and commits them.
type Proposer struct {
	opts      Options
	peers     *peers.Client
	concealer *conceal.Concealer

	judging chan struct{} // It has room for the one change that is being judged.
}

// New returns the Proposer for o.
func New(o Options, peers *peers.Client, concealer *conceal.Concealer) *Proposer {
	o.Parses = cmp.Or(o.Parses, new(parsecache.Parses))
	return &Proposer{opts: o, peers: peers, concealer: concealer, judging: make(chan struct{}, 1)}
}

// Log puts a command into the replicated log, wherever the leader is. It returns ErrNoLeader
// when there is none to take it, and ErrUnknownOutcome when the command may or may not have been
// committed.
type Log interface {
	Propose(ctx context.Context, cmd []byte) (result []byte, index uint64, err error)
}

// Levels raises the cluster's level. That ends the way back to older versions, so the API asks for
// it only with a change that needs it, after all checks of that change.
type Levels interface {
	// Obstacle returns what keeps the cluster below a level, with the next step, or "".
	Obstacle(level int) string
	// Raise returns when this node has applied the new level.
	Raise(ctx context.Context, level int) error
}
