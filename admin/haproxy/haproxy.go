// Package haproxy lets the tools that were written for HAProxy work with skein. It serves the
// runtime socket, the statistics as CSV, and the metrics of HAProxy's exporter.
//
// It reads what this node has counted, and makes every change through the admin API. The engine
// sees it as a server on a unix socket, so routes, logins and TLS apply as they do to any other.
// The one rule: a figure that skein does not have is empty.
//
// It is not meant for other programs.
package haproxy

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/admin/pipes"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/base/panics"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// Sources are what the adapter reads and changes.
type Sources struct {
	Node, Version string
	Log           *slog.Logger

	Served   *watch.Value[*config.Config]                        // It is the configuration in force, with all servers.
	Stats    func(wanted func(backend string) bool) engine.Stats // It has at least those; nil wants all.
	Admins   func() []engine.ServerAdmin                         // It may be nil.
	Verdicts func() healthcheck.Verdicts

	// These are nil without a cluster.
	Dashboard func() string                             // It returns a URL, or "".
	ServeAPI  func(context.Context, net.Listener) error // It serves the admin API.
}

// Adapter serves the tools of HAProxy. It does nothing unless the configuration asks for it.
type Adapter struct {
	// Immutable.
	token   string // It keeps the sockets of two processes apart, as in an upgrade.
	started time.Time
	readers chan struct{}

	// Run sets these before it serves.
	from Sources
	api  *pipes.Listener

	closed watch.Value[map[string]error]
	recent recent
	unsent atomic.Int64 // These bytes of HTTP responses wait for their clients.

	// reading keeps the readings of the counters in order, which rates depend on. It also leaves
	// the other processors to the traffic, however many tools ask.
	reading sync.Mutex

	// mu guards the following.
	mu       sync.Mutex
	services map[string]net.Listener // by backend
	ended    bool
	http     *http.Server // It is nil until Run begins.
}

// New returns an adapter that listens nowhere yet.
func New() *Adapter {
	return &Adapter{token: rand.Text()[:16], started: time.Now(), readers: make(chan struct{}, maxReaders), services: map[string]net.Listener{}}
}

// Closed returns why configured sockets are not open, by their addresses.
func (a *Adapter) Closed() map[string]error { return a.closed.Get() }

// lookEvery is the pause between attempts to open a socket. In an upgrade, the former agent has it
// for a moment.
const lookEvery = 250 * time.Millisecond

// Run keeps the sockets of the configuration open until ctx ends. The statistics and metrics go on
// until Close, because in an upgrade the engine serves for longer than the admin API.
func (a *Adapter) Run(ctx context.Context, from Sources) {
	var wg sync.WaitGroup
	defer wg.Wait()
	a.from = from
	if from.ServeAPI != nil {
		a.api = pipes.New()
		wg.Go(func() { _ = from.ServeAPI(ctx, a.api) }) // Pipes do not fail.
	}
	a.startServices(panics.Handler(from.Log, http.HandlerFunc(a.serveHTTP)))
	open := map[config.HAProxySocket]*socket{}
	defer func() {
		for _, s := range open {
			s.close()
		}
	}()
	for ctx.Err() == nil {
		c, changed := from.Served.Watch()
		wanted := settingsOf(c).Sockets
		for conf, s := range open {
			if !slices.Contains(wanted, conf) || !s.intact() {
				s.close()
				delete(open, conf)
			}
		}
		closed := map[string]error{}
		for _, conf := range wanted {
			if open[conf] != nil {
				continue
			}
			s, err := listen(conf)
			if err != nil {
				closed[conf.Where()] = err
				if a.Closed()[conf.Where()] == nil {
					from.Log.Warn("socket for HAProxy's tools not open", "address", conf.Where(), "why", err)
				}
				continue
			}
			from.Log.Info("socket for HAProxy's tools open", "address", conf.Where(), "level", conf.Level)
			open[conf] = s
			var sessions context.Context
			sessions, s.endSessions = context.WithCancel(ctx)
			wg.Go(func() { a.accept(sessions, s) })
		}
		a.closed.Set(closed)
		var again <-chan time.Time
		if wanted != nil {
			again = time.After(lookEvery)
		}
		watch.Next(ctx, again, changed)
	}
}

func settingsOf(c *config.Config) *config.HAProxy {
	if c == nil || c.HAProxy == nil {
		return &config.HAProxy{}
	}
	return c.HAProxy
}
