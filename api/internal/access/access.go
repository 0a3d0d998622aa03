// Package access decides who may use the admin port. It has logins, users with their tokens and
// certificates, and the audit log.
package access

import (
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/conceal"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// Options is what this package needs. api.Options describes the fields with the same names.
type Options struct {
	Self   string
	Views  *watch.Value[*state.View]
	Log    *slog.Logger
	Report func() document.NodeReport
	Seal   func(purpose string, secret []byte) ([]byte, error)
	Open   func(purpose string, sealed []byte) ([]byte, error)

	LogoutsFile string

	// IsAct reports whether a request asks for something that the audit log records.
	IsAct func(*http.Request) bool
}

// Handlers identifies callers, and answers the routes of this package.
type Handlers struct {
	opts      Options
	peers     *peers.Client
	concealer *conceal.Concealer
	proposer  *propose.Proposer

	links     loginLinks
	logouts   logouts
	attempts  attempts
	strangers strangers
	checking  atomic.Int32  // So many passwords are checked, or wait for it.
	checks    chan struct{} // It has room for the one that is checked.
}

// New returns the Handlers for o.
func New(o Options, peers *peers.Client, concealer *conceal.Concealer, proposer *propose.Proposer) *Handlers {
	return &Handlers{
		opts: o, peers: peers, concealer: concealer, proposer: proposer,
		logouts: logouts{file: o.LogoutsFile, log: o.Log}, checks: make(chan struct{}, 1),
	}
}
