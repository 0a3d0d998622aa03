package node

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/metrics"
	"github.com/skeinlb/skein/internal/resolve"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
	"github.com/skeinlb/skein/state/sticky"
)

// Single is one node with one file and nothing else: no cluster, no guard, no log. Its frontends bind addresses that the host has.
// Sticky tables live in its memory.
type Single struct {
	// Immutable.
	file    string
	certs   []CertificateFiles
	log     *slog.Logger
	engine  *engine.Engine
	checker *healthcheck.Checker
	served  served
	tables  *sticky.Tables // driven here, as the replicated machine drives a cluster's
	started time.Time
	host    string
	version string
	own     *ownState // nil: it has no directory, and orders no certificates

	authorities http.RoundTripper // see SingleOptions
	answers     watch.Value[uint64]
	blocked     watch.Value[[]engine.Blocked]

	showing sync.Mutex
	// showing guards the following.
	fromFiles []*engine.Certificate
	keys      keyring

	inForce atomic.Pointer[state.View] // configuration and certificates, nothing else; any goroutine may look

	mu sync.Mutex // one at a time: who changes tables, Reload and the pump; who tells verdicts
}

// CertificateFiles are the PEM files, chains and keys in any order, that are one certificate of a Single.
type CertificateFiles struct {
	Name  string
	Files []string
}

// SingleOptions are what a Single may have. The zero value is useful.
type SingleOptions struct {
	Certificates []CertificateFiles
	DataDir      string // where it keeps the certificates that it orders; "": it orders none
	Version      string // which certificate authorities are told

	Authorities http.RoundTripper // the way to certificate authorities; nil: the host's
}

// OpenSingle is OpenSingleWith certificates alone.
func OpenSingle(file string, certs []CertificateFiles, log *slog.Logger) (*Single, config.Diagnostics, error) {
	return OpenSingleWith(file, SingleOptions{Certificates: certs}, log)
}

// OpenSingleWith reads the file and prepares to serve it. The diagnostics are the file's mistakes, warnings included.
func OpenSingleWith(file string, o SingleOptions, log *slog.Logger) (*Single, config.Diagnostics, error) {
	s := &Single{
		file: file, certs: o.Certificates, version: o.Version, authorities: o.Authorities,
		log: log, checker: healthcheck.New(log.With("part", "check")), tables: sticky.New(), started: time.Now(),
	}
	s.served.names = resolve.New(log.With("part", "names"))
	host, err := os.Hostname()
	if err != nil {
		return nil, nil, fmt.Errorf("ask for the host's name: %w", err)
	}
	s.host = host
	if o.DataDir != "" {
		if s.own, err = openOwnState(o.DataDir, host); err != nil {
			return nil, nil, fmt.Errorf("open the data directory: %w", err)
		}
		s.keys.seal = s.own.seal
	}
	s.engine, err = engine.New(engine.Options{
		Node: host, Version: o.Version, Log: log.With("part", "engine"), Sticky: s.tables,
		Blocked: func(now []engine.Blocked) { s.blocked.Set(now) }, StartWhole: true, // or the same file could be run twice, and one of the two would serve nothing
		Failure: func(backend, server string, _ engine.Failure) {
			s.checker.Failed(healthcheck.Key{Backend: backend, Server: server})
		},
	})
	if err != nil {
		return nil, nil, err
	}
	diags, err := s.Reload()
	if err != nil && s.own != nil {
		err = errors.Join(err, s.own.close())
	}
	return s, diags, err
}

// loadCertificates reads the certificates' files: for the engine, and without their keys. Those that only backends of conf use are client certificates.
func (s *Single) loadCertificates(conf *config.Config) (all []*engine.Certificate, shown []state.Certificate, err error) {
	for _, c := range s.certs {
		var files []cert.File
		for _, path := range c.Files {
			b, err := s.read(path)
			if err != nil {
				return nil, nil, fmt.Errorf("certificate %q: %w", c.Name, err)
			}
			files = append(files, cert.File{Name: path, PEM: b})
		}
		read := cert.Read
		if !conf.ShowsClients(c.Name) && slices.ContainsFunc(conf.CertificateUses(), func(u config.CertificateUse) bool { return u.Certificate == c.Name }) {
			read = cert.ReadClient
		}
		pairs, warnings, err := read(files, time.Now())
		if end, is := expiry(err); is && !s.showsValid(c.Name) {
			// It is taken as at its last valid moment, as a process has it that has run since then. An issuer may have expired still earlier.
			why := err
			for ; is; end, is = expiry(err) {
				pairs, warnings, err = read(files, end)
			}
			if err == nil {
				s.log.Error("a certificate has expired, and peers refuse it: renew it, then send SIGHUP", "name", c.Name, "why", why)
			}
		}
		if err != nil {
			return nil, nil, fmt.Errorf("certificate %q: %w", c.Name, err)
		}
		for _, w := range warnings {
			s.log.Warn("certificate", "name", c.Name, "warning", w)
		}
		ready, err := certificate(c.Name, pairs)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, ready)
		c := state.Certificate{Name: c.Name}
		for _, p := range pairs {
			c.Pairs = append(c.Pairs, state.CertificatePair{Algorithm: p.Algorithm, Chain: p.Chain})
		}
		shown = append(shown, c)
	}
	return all, shown, nil
}

// expiry reports whether err refuses a certificate that has expired, and when that was.
func expiry(err error) (time.Time, bool) {
	var no *cert.Error
	if !errors.As(err, &no) {
		return time.Time{}, false
	}
	return no.Expired, !no.Expired.IsZero()
}

// showsValid reports whether a certificate of that name is in force, and nothing in its chains has expired.
func (s *Single) showsValid(name string) bool {
	s.showing.Lock()
	chains := chainsOf(s.fromFiles)[name]
	s.showing.Unlock()
	for _, chain := range chains {
		for _, der := range chain.Certificate {
			if c, err := x509.ParseCertificate(der); err != nil || time.Now().After(c.NotAfter) {
				return false
			}
		}
	}
	return len(chains) > 0
}

// read reads a file: at the start as long as that takes, and not for ever while something is served.
func (s *Single) read(path string) ([]byte, error) {
	if s.inForce.Load() == nil {
		return ReadFile(path)
	}
	return rereadFile(path)
}

// Reload reads the file, and those of the certificates, again and puts them into force. When anything is wrong, the old configuration
// goes on serving. A listener that cannot be opened costs only itself: see Blocked.
func (s *Single) Reload() (config.Diagnostics, error) {
	text, err := s.read(s.file)
	if err != nil {
		return nil, fmt.Errorf("read the configuration: %w", err)
	}
	c, diags := config.ParseFile(s.file, text)
	if diags.HasErrors() {
		return diags, fmt.Errorf("%s has mistakes; nothing was changed", s.file)
	}
	if len(c.VIPs) > 0 {
		return diags, fmt.Errorf("%s: vip %q needs a cluster. With `skein run`, write bind = [\"ADDRESS\"] in the frontend instead; or create a cluster with `skein cluster init`", s.file, c.VIPs[0].Name)
	}
	if now := s.inForce.Load(); now != nil && len(now.Config.Frontends) > 0 && len(c.Frontends) == 0 {
		return diags, fmt.Errorf("%s has no frontend, so it would close every listener", s.file)
	}
	if err := s.canOrder(c); err != nil {
		return diags, err
	}
	if err := refuseScripts(c); err != nil {
		return diags, err
	}
	filled, err := fromEnvironment(c)
	if err != nil {
		return diags, fmt.Errorf("%s: %w", s.file, err)
	}
	certs, shown, err := s.loadCertificates(c)
	if err != nil {
		return diags, err
	}
	before, err := s.showFiles(certs)
	if err == nil {
		err = s.engine.Check(filled)
	}
	if err == nil {
		err = s.served.put(filled, s.serve)
	}
	if err != nil {
		_, back := s.showFiles(before)
		return diags, errors.Join(err, back)
	}
	s.order(c)
	s.inForce.Store(&state.View{Config: c, Certificates: shown})
	s.mu.Lock()
	defer s.mu.Unlock()
	return diags, s.tables.Configure(state.ScopeOf(c).Tables)
}

// serve hands a configuration, with the addresses of its servers, to the engine and the checks.
func (s *Single) serve(c *config.Config) error {
	if err := s.engine.Apply(c); err != nil {
		return err
	}
	s.served.now.Set(c)
	s.checker.Set(healthcheck.Targets(c))
	s.tellHealth()
	return nil
}

// tellHealth tells the engine the newest verdicts, never older ones after them.
func (s *Single) tellHealth() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.engine.SetHealth(healthOf(s.checker.Verdicts().Get()))
}

// ServeMetrics shows on l what was counted, until ctx ends.
func (s *Single) ServeMetrics(ctx context.Context, l net.Listener, version string) error {
	return metrics.Serve(ctx, l, metrics.Handler(metrics.Sources{
		Version: version, Engine: s.engine.Stats, Alone: s.report,
		Certificates: func() []api.CertificateStatus { return api.Certificates(s.view(), time.Now()) },
	}))
}

// report is what of a node's report needs no cluster, for the metrics.
func (s *Single) report() api.NodeReport {
	r := api.NodeReport{StartedAt: s.started, Tables: reportTables(s.tables), Blocked: reportBlocked(s.Blocked())}
	r.Servers = s.served.lost()
	verdicts := s.checker.Verdicts().Get()
	for _, t := range healthcheck.Targets(s.served.now.Get()) {
		v, seen := verdicts[t.Key]
		r.Servers = append(r.Servers, api.ServerReport{
			Backend: t.Backend, Server: t.Server, Checked: t.Check != nil, Up: v.Up || !seen, Since: v.Since, Why: v.Why, Pending: v.Pending, LatencyMs: millis(v.LastLatency),
		})
	}
	return r
}

// ReopenLog has the access log's file be opened anew, after it was moved away.
func (s *Single) ReopenLog() { s.engine.ReopenLog() }

// Listeners are the addresses that are served.
func (s *Single) Listeners() []engine.Listener { return s.engine.Listeners() }

// Blocked are the listeners of the configuration in force that cannot be opened. They are tried again until they can.
func (s *Single) Blocked() []engine.Blocked { return s.blocked.Get() }

// Run serves until ctx ends, then stops accepting and lets what is under way finish, for at most drain.
func (s *Single) Run(ctx context.Context, drain time.Duration) error {
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	var wg sync.WaitGroup
	ended := make(chan error, 1)
	wg.Go(func() { ended <- s.engine.Run(life) })
	wg.Go(func() { _ = s.checker.Run(life) })
	wg.Go(func() { _ = s.served.names.Run(life) })
	wg.Go(func() { s.served.run(life, s.log, s.serve) })
	wg.Go(func() {
		s.checker.Verdicts().Each(life, func(map[healthcheck.Key]healthcheck.Verdict) { s.tellHealth() })
	})
	wg.Go(func() { s.pump(life) })
	wg.Go(func() { s.turnTicketKeys(life) })
	wg.Go(func() { s.keepOrders(life, s.version) })
	var err error
	select {
	case err = <-ended:
	case <-ctx.Done():
		dctx, cancel := context.WithTimeout(context.Background(), drain)
		if derr := s.engine.Drain(dctx); derr != nil {
			s.log.Info("drain ended early", "why", derr)
		}
		cancel()
	}
	end()
	wg.Wait()
	if s.own != nil {
		err = errors.Join(err, s.own.close())
	}
	return err
}

// turnTicketKeys makes keys for session tickets as the leader of a cluster would.
func (s *Single) turnTicketKeys(ctx context.Context) {
	var keys []engine.TicketKey
	turn := time.NewTicker(ticketLife)
	defer turn.Stop()
	for {
		keys = append([]engine.TicketKey{engine.TicketKey(cert.NewSealKey())}, keys...)
		keys = keys[:min(len(keys), ticketKeep)]
		if err := s.engine.SetTicketKeys(keys); err != nil {
			s.log.Warn("session ticket keys could not be set", "err", err)
		}
		select {
		case <-turn.C:
		case <-ctx.Done():
			return
		}
	}
}

// pump makes what the loops learned permanent and lets time pass.
func (s *Single) pump(ctx context.Context) {
	seconds := time.NewTicker(logTick)
	defer seconds.Stop()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.tables.Ready():
			s.settle()
		case now := <-seconds.C:
			s.settle()
			s.mu.Lock()
			s.tables.Advance(s.tables.LogTime() + uint64(now.Sub(last).Milliseconds()))
			s.mu.Unlock()
			last = now
		}
	}
}

// settle applies all that waits.
func (s *Single) settle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.tables.Pending() > 0 {
		batch, entries := s.tables.Drain(stickyBatch)
		if entries == 0 {
			return
		}
		if _, err := s.tables.Apply(batch, s.tables.LogTime()); err != nil {
			s.log.Error("sticky entries could not be stored", "why", err) // a batch of our own making
		}
	}
}

// Absent warns of what this host lacks for a configuration, and what that costs.
func Absent(ctx context.Context, c *config.Config) config.Diagnostics {
	return healthcheck.Absent(ctx, c)
}
