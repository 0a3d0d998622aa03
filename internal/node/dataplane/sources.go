package dataplane

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/fitness"
	"github.com/skeinlb/skein/internal/node/vipstate"
	"github.com/skeinlb/skein/internal/sources/geoip"
	"github.com/skeinlb/skein/internal/watch"
)

// sourceGrace is how long a source with servers may fail without an alarm: a file is half written
// for a moment, and a restarted API server is back within seconds.
const sourceGrace = 3 * time.Second

// addSources adds the sources of the configuration in force to s, with their alarms.
func (p *Plane) addSources(s *Status) {
	var as fact.Set
	for _, b := range cmp.Or(p.served.Get(), &config.Config{}).Backends {
		var last *config.Source // The members of a block follow one another.
		for _, server := range b.Servers {
			if server.Source == nil || server.Source == last {
				continue
			}
			last = server.Source
			name, status := cmp.Or(server.Of, server.Name), p.sources.Status(last)
			s.Sources = append(s.Sources, api.SourceReport{
				Backend: b.Name, Servers: name, Source: last.String(), Members: status.Members, Error: status.Problem, Since: status.Since,
				LeftOut: status.LeftOut,
			})
			if status.Problem != "" && (status.Members == 0 || time.Since(status.Since) > sourceGrace) {
				as.Add(fact.DiscoveryFailed, b.Name+"/"+name, "correct the source or its settings; skein tries again every second",
					"the servers of %s/%s are not updated (%d known): %v: %s", b.Name, name, status.Members, last, status.Problem)
			}
		}
	}
	s.Alarms = append(s.Alarms, as...)
	s.Alarms = append(s.Alarms, p.listAlarms()...)
	s.Alarms = append(s.Alarms, p.loginAlarms()...)
	s.Alarms = append(s.Alarms, countryAlarms(p.served.Get())...)
}

// EmptySource asks a source once, and returns the cause if it answers without a server.
func (p *Plane) EmptySource(ctx context.Context, from config.Source) string {
	return p.sources.Empty(ctx, from)
}

// The new sources of a configuration get trialTime for their first answers, so many at once.
const trialTime, trialsAtOnce = 10 * time.Second, 16

// Unreadable reads the sources that c has and the configuration in force has not. It returns an
// error for each one that gives nothing usable.
func (p *Plane) Unreadable(ctx context.Context, c *config.Config) []error {
	if p.idle { // A witness need not reach them.
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, trialTime)
	defer cancel()
	trials := p.trials(ctx, c)
	errs, turns := make([]error, len(trials)), make(chan struct{}, trialsAtOnce)
	var wg sync.WaitGroup
	for i, try := range trials {
		turns <- struct{}{}
		wg.Go(func() {
			defer func() { <-turns }()
			errs[i] = try()
		})
	}
	wg.Wait()
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

func (p *Plane) trials(ctx context.Context, c *config.Config) (all []func() error) {
	for _, l := range c.Lists {
		if l.Source != nil {
			all = append(all, func() error { return p.sources.Lists().Try(ctx, c, l) })
		}
	}
	was := cmp.Or(p.served.Get(), &config.Config{})
	for _, j := range c.JWTs {
		same := func(o *config.JWT) bool { return o.JWKSURL == j.JWKSURL && o.CA == j.CA }
		if j.JWKSURL != "" && !slices.ContainsFunc(was.JWTs, same) {
			all = append(all, func() error { return engine.TryKeys(ctx, j) })
		}
	}
	for _, b := range c.Backends {
		for _, s := range b.Servers {
			if s.Source != nil {
				all = append(all, func() error { return p.sources.Try(ctx, *s.Source) })
			}
		}
	}
	return all
}

// countryAlarms reports a file of countries that cannot be read. c may be nil.
func countryAlarms(c *config.Config) (as fact.Set) {
	if c == nil || c.GeoIP == nil {
		return nil
	}
	const hint = "install a valid file: it is read within seconds"
	file := geoip.At(c.GeoIP.File)
	if err := file.Problem(); err != nil && file.Loaded() {
		as.AddMild(fact.GeoIPFailed, "", hint, "the former countries stay: %v", err)
	} else if err != nil {
		as.Add(fact.GeoIPFailed, "", hint, "no client has a country: %v", err)
	}
	return as
}

// listAlarms reports the address lists whose sources fail. Clients suffer only from a list that
// has never got its networks, so any other is a warning.
func (p *Plane) listAlarms() (as fact.Set) {
	const hint = "correct the source or its settings; skein tries again, at the latest after the interval"
	for _, l := range p.sources.Lists().Failing() {
		if !l.Known {
			as.Add(fact.ListSourceFailed, l.Name, hint, "list %s lacks the networks of its source: %v: %s", l.Name, l.Source, l.Problem)
		} else if time.Since(l.Since) > sourceGrace {
			as.AddMild(fact.ListSourceFailed, l.Name, hint, "list %s is not updated (%d networks stay): %v: %s", l.Name, l.Networks, l.Source, l.Problem)
		}
	}
	return as
}

// sourcePoll is how often sources and DNS names are checked for failures, if there are any.
const sourcePoll = time.Second

// lacks is what a node cannot get from elsewhere.
type lacks struct {
	sources  watch.Value[vipstate.Sources]
	findings watch.Value[[]fitness.Finding]
}

// Findings has the outside data and the checks that this node lacks.
func (p *Plane) Findings() *watch.Value[[]fitness.Finding] { return &p.lacks.findings }

// findLacks also reports whether c needs anything that may come to lack.
func (p *Plane) findLacks(c *config.Config) (found []fitness.Finding, needs bool) {
	// These alarms are critical exactly if there is no good copy.
	for _, a := range slices.Concat(p.listAlarms(), p.loginAlarms(), countryAlarms(c)) {
		if !a.Mild {
			found = append(found, fitness.Finding{Condition: fitness.DataMissing})
		}
	}
	scripted := ScriptBackends(c)
	for _, b := range scripted {
		if p.opts.RunScript != nil || p.opts.Scripts.Ready(b.Check.Name) == nil {
			continue
		}
		if vips := VIPsBefore(c, []string{b.Name}); len(vips) > 0 {
			found = append(found, fitness.Finding{Condition: fitness.CannotCheck, VIPs: vips})
		}
	}
	followed := slices.ContainsFunc(c.Lists, func(l *config.List) bool { return l.Source != nil })
	return found, followed || c.GeoIP != nil || len(c.JWTs)+len(scripted) > 0
}

// FailingSources describes the sources of servers and the DNS names that this node cannot follow.
func (p *Plane) FailingSources() *watch.Value[vipstate.Sources] { return &p.lacks.sources }

// watchSources keeps FailingSources and Findings current until ctx ends.
func (p *Plane) watchSources(ctx context.Context) {
	for {
		c, changed := p.served.Watch()
		failing, used := p.findFailingSources(cmp.Or(c, &config.Config{}))
		if !reflect.DeepEqual(failing, p.lacks.sources.Get()) {
			p.lacks.sources.Set(failing)
		}
		found, needs := p.findLacks(cmp.Or(c, &config.Config{}))
		if !reflect.DeepEqual(found, p.lacks.findings.Get()) {
			p.lacks.findings.Set(found)
		}
		var again <-chan time.Time
		if used || needs {
			again = time.After(sourcePoll)
		}
		if !watch.Next(ctx, again, changed) {
			return
		}
	}
}

// findFailingSources also reports whether c has any source or DNS name.
func (p *Plane) findFailingSources(c *config.Config) (s vipstate.Sources, used bool) {
	stale := map[string]bool{}
	for _, b := range c.Backends {
		var last *config.Source // The members of a block follow one another.
		for _, server := range b.Servers {
			used = used || server.Source != nil || server.Host != ""
			if server.Source == nil || server.Source == last {
				continue
			}
			last = server.Source
			// A source that is empty for all nodes makes none of them worse than another.
			if status := p.sources.Status(last); status.Problem != "" || status.Members == 0 {
				stale[b.Name] = true
				s.Failing++
			}
		}
	}
	for _, name := range p.names.Failures(time.Now()) {
		if !name.Lasting {
			s.Doubtful = true
			continue
		}
		s.Failing++
		for _, backend := range name.Backends {
			stale[backend] = true
		}
	}
	for _, v := range c.VIPs {
		if len(stale) > 0 && slices.ContainsFunc(c.BackendsBehind(v.Name), func(b *config.Backend) bool { return stale[b.Name] }) {
			s.VIPs = append(s.VIPs, v.Name)
		}
	}
	return s, used
}

// loginAlarms reports the logins that cannot fetch their keys.
func (p *Plane) loginAlarms() (as fact.Set) {
	e, real := p.engine.(*engine.Engine)
	if !real || e.Plans().Get() == nil {
		return nil
	}
	const hint = "correct the URL or its server; skein tries again every 10 seconds"
	for name, login := range e.Plans().Get().Followers {
		if usable, err := login.Problem(); err != nil && usable {
			as.AddMild(fact.LoginKeysFailed, name, hint, "%s keeps its former keys: %v", name, err)
		} else if err != nil {
			as.Add(fact.LoginKeysFailed, name, hint, "no client can log in to %s: %v", name, err)
		}
	}
	return as
}
