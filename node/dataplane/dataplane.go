// Package dataplane makes the engine and the health checks follow one value, Desired.
//
// It does not decide what is desired: a node derives that from the replicated state (Follow), and
// `skein run` from a file. The one rule: only Apply changes what the engine serves, in one fixed
// order. Results of health checks have a path of their own, so a slow Apply does not delay them.
//
// It is not meant for other programs.
package dataplane

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"path/filepath"
	"sync"
	"time"

	"github.com/skeinlb/skein/admin/haproxy"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/base/symptom"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/monitor"
	"github.com/skeinlb/skein/internal/sources/discovery"
	"github.com/skeinlb/skein/internal/sources/resolve"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/state"
)

// Engine serves the traffic. *engine.Engine is one, and simulations have their own.
type Engine interface {
	Run(context.Context) error
	Apply(*config.Config) error
	Check(*config.Config) error
	SetHealth([]engine.ServerHealth)
	SetAdmins([]engine.ServerAdmin)
	SetCertificates([]*engine.Certificate) error
	SetTicketKeys([]engine.TicketKey) error
	SetChallenges([]engine.Challenge) error
	SetList(name string, entries []config.ListEntry)
	SetMap(name string, entries []config.MapEntry)
	SetSplits([]config.SplitState)
	Stats() engine.Stats
	Clients() int64
	Problems() engine.Stats
	Leave([]netip.Addr)
	Drain(context.Context) error
}

// Formers are the agents from before upgrades, with their connections. *upgrade.Formers is one.
type Formers interface {
	Connections(c engine.ConnectionChoice, most int, end bool) ([]engine.Connection, int)
	AddStats(*engine.Stats)
	FenceAt(time.Time)
	ReopenLog()
}

// Options are the inputs of a Plane.
type Options struct {
	Node      string
	Log       *slog.Logger
	CheckLog  *slog.Logger        // for the results of health checks; nil: Log
	Scripts   *host.Scripts       // for checks of the kind "script"; nil: none
	Addresses func() []netip.Addr // of the host; nil in a simulation
	Colocated []netip.Addr        // Other members listen at these addresses; see Colocated.
	DataDir   string              // keeps the last answers of sources over a restart; "": nothing does
	Formers   Formers             // nil: there are none

	// Outcomes says what is recorded of the traffic. New sets its Collect and Servers.
	Outcomes monitor.Options

	RunScript healthcheck.ScriptRunner // It replaces Scripts in a simulation.

	// Engine replaces the real engine. If it is nil, New makes one with EngineOptions.
	Engine        Engine
	EngineOptions engine.Options

	// Strict makes Apply check a configuration first, and fail if the engine refuses certificates.
	// A cluster has checked both before it commits them.
	Strict bool
}

// Plane is an engine with its health checks. Any goroutine may call its methods.
type Plane struct {
	adapter *haproxy.Adapter

	// Immutable.
	opts     Options
	log      *slog.Logger
	idle     bool
	engine   Engine
	kernel   Kernel // It is nil until SetKernel.
	checker  *healthcheck.Checker
	outcomes *monitor.Monitor
	names    *resolve.Follower
	sources  *discovery.Follower

	running     watch.Value[document.Running]
	served      watch.Value[*config.Config]
	admins      watch.Value[map[state.ServerKey]state.Admin]
	replaying   sync.Mutex // It bounds the memory of copies of the sample to one.
	facts       watch.Value[fact.Set]
	serverReach watch.Value[fitness.ServerReach]
	blocked     watch.Value[[]engine.Blocked]
	challenges  watch.Value[uint64]

	certificateWaits watch.Value[time.Time] // See servedAt.

	unusable   watch.Value[map[string]error] // certificates that cannot be opened, by name
	mute       watch.Value[map[healthcheck.Key]time.Time]
	excluded   watch.Value[map[healthcheck.Key]string] // See Exclude.
	downBefore watch.Value[baseline]
	unaccepted unaccepted
	members    watch.Value[[]netip.Addr] // These are the addresses of all nodes.
	rates      rateMeter
	logDrops   dropMeter
	discovered discovered
	shown      watch.Value[[]*engine.Certificate] // The sources may show these.

	healthMu      sync.Mutex                         // It keeps older verdicts from overtaking newer ones.
	healthVersion <-chan struct{}                    // It identifies the verdicts that were applied last. healthMu guards it.
	failing       healthcheck.Memo[[]netip.AddrPort] // The engine has the health of these backends. healthMu guards it.

	// mu guards the following, and is held for a whole pass of the reconciler.
	mu          sync.Mutex
	applied     Desired                      // what the engine has accepted
	nameChanges uint64                       // serverChanges when the servers were last filled in
	ordered     []string                     // See orderedWithMaps.
	adminsSet   config.BackendMemo[struct{}] // The engine has applied.Admin for these backends.
	refused     bool                         // The engine has failed to apply the last configuration.
}

// New returns a Plane that serves nothing yet.
func New(o Options) (*Plane, error) {
	o.Scripts = cmp.Or(o.Scripts, host.NewScripts(nil))
	p := newPlane(o)
	if p.engine != nil {
		return p, nil
	}
	eo := o.EngineOptions
	eo.Node, eo.Log, eo.Preset, eo.Blocked = o.Node, o.Log.With("part", "engine"), p.preset, p.setBlocked
	if o.DataDir != "" {
		eo.CopyDir = filepath.Join(o.DataDir, "discovery")
	}
	eo.Failure = func(backend, server string, _ engine.Failure) {
		p.checker.Failed(healthcheck.Key{Backend: backend, Server: server})
	}
	eo.Awaited = func(backend, server string) {
		p.checker.ProbeSoon(healthcheck.Key{Backend: backend, Server: server})
	}
	eo.Symptom = func(backend, server string, kind symptom.Kind) {
		p.checker.Symptom(healthcheck.Key{Backend: backend, Server: server}, kind)
	}
	if o.Addresses != nil {
		p.unaccepted.accepts = new(outcome.Accepts)
	}
	eo.Counts, eo.Accepts = true, p.unaccepted.accepts
	var err error
	p.engine, err = engine.New(eo)
	return p, err
}

// NewIdle returns the Plane of a witness. It accepts every revision, serves nothing and needs no
// Run.
func NewIdle(log *slog.Logger) *Plane {
	p := newPlane(Options{Log: log, Engine: idleEngine{}})
	p.idle = true
	return p
}

func newPlane(o Options) *Plane {
	stored := ""
	if o.DataDir != "" {
		stored = filepath.Join(o.DataDir, "discovery")
	}
	p := &Plane{
		adapter: haproxy.New(), opts: o, log: o.Log, engine: o.Engine,
		checker: healthcheck.New(cmp.Or(o.CheckLog, o.Log).With("part", "check")),
		names:   resolve.NewStored(o.Log.With("part", "names"), stored),
		sources: discovery.New(o.Log.With("part", "discovery"), stored),
	}
	o.Outcomes.Collect, o.Outcomes.Servers, o.Outcomes.Usable = p.collectOutcomes, p.serversOf, p.usable
	o.Outcomes.Revision = func() uint64 { return p.running.Get().Revision }
	p.sources.Budget = o.EngineOptions.MemoryBudget
	p.outcomes = monitor.New(o.Outcomes)
	if o.RunScript == nil {
		o.RunScript = o.Scripts.Run
	}
	p.checker.SetScriptRunner(o.RunScript)
	return p
}

// idleEngine has the methods of Engine that are called from outside Apply and Run.
type idleEngine struct{ Engine }

func (idleEngine) Check(*config.Config) error  { return nil }
func (idleEngine) Drain(context.Context) error { return nil }

// Run checks the servers and follows their DNS names and sources until ctx ends. The caller runs
// the engine itself, because that outlives the checks when a node drains or is upgraded.
func (p *Plane) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { _ = p.names.Run(ctx) }) // It ends only with ctx.
	wg.Go(func() { p.sources.Run(ctx) })
	wg.Go(func() { p.followNames(ctx) })
	wg.Go(func() { p.watchSources(ctx) })
	wg.Go(func() { p.watchMute(ctx) })
	wg.Go(func() { p.awaitCertificates(ctx) })
	if p.unaccepted.accepts != nil {
		wg.Go(func() { p.watchSYNs(ctx) })
	}
	if _, counts := p.engine.(*engine.Engine); counts {
		wg.Go(func() { p.outcomes.Run(ctx) })
	}
	wg.Go(func() { p.rates.run(ctx, p.Stats) })
	wg.Go(func() { p.checker.Verdicts().Each(ctx, func(Verdicts) { p.followVerdicts() }) })
	wg.Go(func() { p.names.Unconfirmed().Each(ctx, func(map[resolve.Lease]time.Time) { p.applyHealth() }) })
	return p.checker.Run(ctx)
}

// Engine returns the engine, for running, draining and handing over. Only the Plane configures it.
func (p *Plane) Engine() Engine { return p.engine }

// Running is the revision in force, and the reason if a newer one is not. Follow sets it.
func (p *Plane) Running() *watch.Value[document.Running] { return &p.running }

// Served is the configuration in force, with the addresses of its servers. It is nil at first.
func (p *Plane) Served() *watch.Value[*config.Config] { return &p.served }

// Blocked are the listeners of the configuration in force that cannot be opened.
func (p *Plane) Blocked() *watch.Value[[]engine.Blocked] { return &p.blocked }

// Challenges is the newest Desired.ChallengeIndex that the engine answers.
func (p *Plane) Challenges() *watch.Value[uint64] { return &p.challenges }

// Absent warns of what this host lacks for c.
func (p *Plane) Absent(ctx context.Context, c *config.Config) config.Diagnostics {
	if p.idle {
		return nil
	}
	return healthcheck.Absent(ctx, c)
}

// MissingNames is resolve.Missing for a node that serves. A witness may have other name servers.
func (p *Plane) MissingNames(ctx context.Context, active, next *config.Config) map[string]config.Diagnostic {
	if p.idle {
		return nil
	}
	return resolve.Missing(ctx, active, next)
}

// ReopenLog opens the file of the access log again, after it was moved away.
func (p *Plane) ReopenLog() {
	if e, ok := p.engine.(interface{ ReopenLog() }); ok {
		e.ReopenLog()
	}
	if p.opts.Formers != nil {
		p.opts.Formers.ReopenLog()
	}
}

// Purge removes responses from the cache, and returns their number.
func (p *Plane) Purge(r document.PurgeRequest) int {
	e, ok := p.engine.(interface{ PurgeCache(engine.Purge) int })
	if !ok {
		return 0
	}
	return e.PurgeCache(engine.Purge{Host: r.Host, Path: r.Path, Prefix: r.Prefix})
}
