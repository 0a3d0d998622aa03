package dataplane

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/sources/discovery"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

const (
	// gatherNames is how long a changed DNS name waits for others: each change is a new plan.
	gatherNames = 100 * time.Millisecond
	// retryEvery is the pause before a configuration that the engine has refused is tried again.
	retryEvery = 5 * time.Second
)

// Desired is all that a data plane serves. Nothing in it changes after it was passed to Apply.
type Desired struct {
	Certificates   []*engine.Certificate
	TicketKeys     []engine.TicketKey // the newest first
	Challenges     []engine.Challenge // of ACME authorities
	ChallengeIndex uint64             // the log index of the newest challenge

	// Config has its secrets filled in. The Plane adds the addresses of servers that have DNS
	// names or a source. If Config is nil, the configuration in force stays.
	Config *config.Config
	// RollsBackTo is the revision that a rollback of Config's trial restores, or 0.
	RollsBackTo uint64

	// Operators set these at run time.
	Admin  map[state.ServerKey]state.Admin
	Lists  map[string][]config.ListEntry
	Maps   map[string][]config.MapEntry
	Splits []config.SplitState
}

// Apply makes the engine and the checks follow d. If it returns an error, the former configuration
// stays in force; the other parts of d are applied all the same, unless the Plane is strict.
func (p *Plane) Apply(d Desired) error {
	if d.Config != nil && p.opts.Strict && p.served.Get() != nil {
		p.showToSources(d.Certificates)
		if errs := p.Unreadable(context.Background(), d.Config); len(errs) > 0 {
			return errors.Join(errs...)
		}
	}
	if d.Config != nil {
		p.findServers(d.Config, d.Certificates)
	}
	return p.lockAndReconcile(d)
}

// findServers begins to follow the DNS names and sources of c, and waits a bounded time for new
// ones.
func (p *Plane) findServers(c *config.Config, certs []*engine.Certificate) {
	p.showToSources(certs)
	c, _ = p.discovered.part(c)
	var wg sync.WaitGroup
	wg.Go(func() { p.sources.Set(c) })
	p.names.Set(context.Background(), c)
	wg.Wait()
}

// serverChanges is a number that grows when DNS or a source has other servers.
func (p *Plane) serverChanges() uint64 { return p.names.Changes().Get() + p.sources.Changes().Get() }

// showToSources sets the certificates that sources may ask for.
func (p *Plane) showToSources(stored []*engine.Certificate) {
	certs, _ := servedAt(stored, time.Now())
	p.shown.Update(func(was []*engine.Certificate) []*engine.Certificate {
		if !slices.Equal(certs, was) {
			p.sources.SetCertificates(chainsOf(certs))
		}
		return certs
	})
}

func chainsOf(certs []*engine.Certificate) map[string][]tls.Certificate {
	chains := make(map[string][]tls.Certificate, len(certs))
	for _, c := range certs {
		chains[c.Name] = c.Chains
	}
	return chains
}

func (p *Plane) lockAndReconcile(d Desired) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reconcile(d)
}

// reconcile is the one order in which the engine is changed. The caller holds p.mu.
func (p *Plane) reconcile(d Desired) (err error) {
	// The configuration names certificates. Its first client may resume a TLS session, or be an
	// authority that asks for a challenge.
	if err := p.applyCertificates(d.Certificates); err != nil && p.opts.Strict {
		return err
	}
	p.applyTicketKeys(d.TicketKeys)
	p.applyChallenges(d.Challenges, d.ChallengeIndex)

	if !maps.Equal(p.applied.Admin, d.Admin) {
		p.adminsSet = config.BackendMemo[struct{}]{}
	}
	p.applied.Admin, p.applied.Lists, p.applied.Maps = d.Admin, d.Lists, d.Maps // for preset
	// A new plan has these from its first request on.
	if d.Splits != nil {
		p.engine.SetSplits(d.Splits)
	}
	if was := p.applied.Config; d.Config == nil && was != nil && !slices.Equal(p.ordered, p.orderedWithMaps(was)) {
		d.Config = was // A map has other hosts.
	}
	if d.Config != nil {
		err = p.applyConfig(d.Config, d.RollsBackTo)
	}

	// The engine ignores names that it does not have, so their settings follow the configuration.
	served := p.served.Get()
	if served == nil {
		return err
	}
	p.applyAdmins(served)
	for name, entries := range d.Lists {
		p.engine.SetList(name, entries)
	}
	for name, entries := range d.Maps {
		p.engine.SetMap(name, entries)
	}
	if d.Config != nil && err == nil {
		p.checker.Follow(served)
		p.applyHealth()
	}
	if p.kernel != nil {
		p.kernel.Sync()
	}
	return err
}

func (p *Plane) applyCertificates(certs []*engine.Certificate) error {
	if slices.Equal(certs, p.applied.Certificates) {
		return nil
	}
	return p.setCertificates(certs)
}

func (p *Plane) applyTicketKeys(keys []engine.TicketKey) {
	if slices.Equal(keys, p.applied.TicketKeys) {
		return
	}
	p.applied.TicketKeys = keys
	if err := p.engine.SetTicketKeys(keys); err != nil {
		p.log.Error("cannot load session ticket keys", "why", err)
	}
}

func (p *Plane) applyChallenges(all []engine.Challenge, index uint64) {
	if index == p.applied.ChallengeIndex && slices.Equal(all, p.applied.Challenges) {
		return
	}
	p.applied.Challenges, p.applied.ChallengeIndex = all, index
	if err := p.engine.SetChallenges(all); err != nil {
		p.log.Error("cannot load ACME challenges", "why", err)
		return
	}
	p.challenges.Set(index)
}

// applyConfig resolves the server names in c and applies it.
func (p *Plane) applyConfig(c *config.Config, rollsBackTo uint64) error {
	if p.opts.Strict && c != p.applied.Config {
		if err := p.engine.Check(c); err != nil {
			return err
		}
	}
	changes := p.serverChanges()
	resolved, err := p.adapter.Fill(p.certified(p.fill(c)), p.served.Get())
	if err != nil {
		return err
	}
	resolved = withoutBinds(resolved, p.opts.Colocated)
	p.markChange(c, rollsBackTo)
	if err := p.engine.Apply(resolved); err != nil {
		p.refused = true
		return err
	}
	if p.refused { // The engine may have dropped servers before it failed, and their state with them.
		p.refused, p.adminsSet = false, config.BackendMemo[struct{}]{}
		p.forgetHealth()
	}
	p.applied.Config, p.nameChanges, p.ordered = c, changes, p.orderedWithMaps(c)
	p.served.Set(resolved)
	part, _ := p.discovered.part(c)
	p.sources.InForce(part)
	return nil
}

// certified returns c with the certificates of its maps. The caller holds p.mu.
func (p *Plane) certified(c *config.Config) *config.Config {
	return c.WithMapCertificates(func(name string) []config.MapEntry { return p.applied.Maps[name] })
}

// orderedWithMaps returns the ACME certificates of c if a map orders some of them, because those
// change without a revision. The caller holds p.mu.
func (p *Plane) orderedWithMaps(c *config.Config) []string {
	if with := p.certified(c); with != c {
		return with.Managed()
	}
	return nil
}

// preset returns what the engine needs before it accepts its first client: in an upgrade, clients
// already wait on the sockets. The engine calls it within applyConfig.
func (p *Plane) preset(c *config.Config) engine.Preset {
	p.checker.Follow(c) // The verdicts begin with the seeds.
	preset, verdicts := engine.Preset{Lists: p.applied.Lists, Maps: p.applied.Maps}, p.checker.Verdicts().Get()
	for _, b := range c.Backends {
		preset.Admins, preset.Health = appendAdmins(preset.Admins, b, p.applied.Admin), appendHealth(preset.Health, b, verdicts)
	}
	return preset
}

// applyAdmins gives the engine the admin states that it lacks. The caller holds p.mu.
func (p *Plane) applyAdmins(served *config.Config) {
	var changed []engine.ServerAdmin
	p.adminsSet.Update(served.Backends, func(b *config.Backend) struct{} {
		changed = appendAdmins(changed, b, p.applied.Admin)
		return struct{}{}
	})
	p.admins.Set(p.applied.Admin)
	if len(changed) > 0 {
		p.engine.SetAdmins(changed)
	}
}

// appendAdmins appends the admin state of every server of b.
func appendAdmins(all []engine.ServerAdmin, b *config.Backend, set map[state.ServerKey]state.Admin) []engine.ServerAdmin {
	for _, s := range b.Servers {
		key := state.ServerKey{Backend: b.Name, Server: s.Name}
		a, isSet := set[key]
		if !isSet {
			a = state.Default
		}
		all = append(all, serverAdmin(key, a))
	}
	return all
}

func serverAdmin(key state.ServerKey, a state.Admin) engine.ServerAdmin {
	one := engine.ServerAdmin{Backend: key.Backend, Server: key.Server, State: plan.Enabled, Weight: a.Weight}
	switch a.State {
	case state.Drain:
		one.State = plan.Drain
	case state.Disabled:
		one.State = plan.Disabled
	}
	return one
}

func countServers(c *config.Config) (n int) {
	for _, b := range c.Backends {
		n += len(b.Servers)
	}
	return n
}

// followNames applies the configuration in force again whenever DNS or a source has other
// servers. The more servers there are, the longer it waits between two changes.
func (p *Plane) followNames(ctx context.Context) {
	for {
		_, changed := p.names.Changes().Watch()
		_, discovered := p.sources.Changes().Watch()
		var retry <-chan time.Time
		if err := p.applyNames(); err != nil {
			p.log.Error("cannot load new server addresses", "why", err)
			retry = time.After(retryEvery)
		}
		earliest := discovery.NextTurn(countServers(cmp.Or(p.served.Get(), &config.Config{})))
		if !watch.Next(ctx, retry, changed, discovered) {
			return
		}
		if !watch.Next(ctx, time.After(max(0, time.Until(earliest))+gatherNames)) {
			return
		}
	}
}

func (p *Plane) applyNames() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.applied.Config == nil || p.nameChanges == p.serverChanges() {
		return nil
	}
	return p.reconcile(p.applied)
}
