// Package observe keeps the cluster's last status and its journal of events without being asked. It
// serves `skein status`, `skein events` and the dashboard.
package observe

import (
	"log/slog"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/conceal"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// Options is what this package needs. api.Options describes the fields with the same names.
type Options struct {
	Self        string
	Views       *watch.Value[*state.View]
	Peers       peers.Network
	Log         *slog.Logger
	Report      func() document.NodeReport
	EventsFile  string
	Fingerprint func() uint64
	Dashboard   Dashboard
}

// Observer looks at the cluster at least every five seconds, or 30 if it is large, while Observe runs.
type Observer struct {
	opts      Options
	peers     *peers.Client
	concealer *conceal.Concealer
	proposer  *propose.Proposer

	seen observer
}

// New returns the Observer for o.
func New(o Options, peers *peers.Client, concealer *conceal.Concealer, proposer *propose.Proposer) *Observer {
	return &Observer{opts: o, peers: peers, concealer: concealer, proposer: proposer, seen: observer{
		followed: make(chan struct{}, 1), answers: map[string]status.Answer{}, asking: map[string]bool{}, slow: map[string]time.Time{},
	}}
}
