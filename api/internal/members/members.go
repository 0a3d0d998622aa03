// Package members serves the nodes and their VIPs: joining, draining, moves, reloads, upgrades,
// takeovers and the rotation of keys.
package members

import (
	"context"
	"log/slog"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// Options is what this package needs. api.Options describes the fields with the same names.
type Options struct {
	Self          string
	Views         *watch.Value[*state.View]
	Operations    Operations
	Log           *slog.Logger
	Report        func() document.NodeReport
	Explain       func(vip string) []string
	Rotate        func(context.Context) error
	TakeOver      func(context.Context) (absent []string, err error)
	Claim         func(ctx context.Context, vip string) error
	Reload        func(ctx context.Context, partly bool) ([]string, error)
	ReloadFiles   func(ctx context.Context, req document.FilesRequest, by string) ([]document.FileResult, error)
	Reread        func() error
	TestReceivers func(ctx context.Context, name string) []document.ReceiverReply
	Keep          func(*document.Backup) (path string, err error)
	EndRollback   func() (bool, error)
	RenewGuard    func(context.Context) (document.GuardRenewal, error)

	EndFormerAgents func(ctx context.Context, within time.Duration) error

	Backup func() (*document.Backup, error) // An upgrade keeps one.
}

// Handlers answers the routes of this package.
type Handlers struct {
	opts     Options
	peers    *peers.Client
	proposer *propose.Proposer
}

// New returns the Handlers for o.
func New(o Options, peers *peers.Client, proposer *propose.Proposer) *Handlers {
	return &Handlers{opts: o, peers: peers, proposer: proposer}
}

// Operations are the acts on the cluster that need more than a proposal.
type Operations interface {
	// NewToken makes a secret with which hosts may join.
	NewToken(ctx context.Context, role string, expires time.Duration, uses int) (document.Token, error)
	// RemoveNode takes a node out of the cluster and refuses its certificate from then on.
	RemoveNode(ctx context.Context, name string) error
	// Upgrade has another process follow this node's agent. An error means that none will; what
	// happens after the answer is in the node's report. A drain of 0 means no deadline.
	Upgrade(ctx context.Context, drain time.Duration) (document.Successor, error)
}
