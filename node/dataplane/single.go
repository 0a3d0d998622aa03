package dataplane

import (
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
)

// chooser is an Engine that supports balance = "single".
type chooser interface {
	Choose(backend, server, address string)
	Fence(backend string)
}

// Choose sends the new clients of a backend with balance = "single" to one server.
func (p *Plane) Choose(backend, server, address string) {
	if e, ok := p.engine.(chooser); ok {
		e.Choose(backend, server, address)
	}
}

// Fence takes back Choose, and closes all connections to the servers of the backend, in the engine
// and in the kernel. After an error some may be open.
func (p *Plane) Fence(backend string) error {
	if e, ok := p.engine.(chooser); ok {
		e.Fence(backend)
	}
	if p.kernel == nil {
		return nil
	}
	return p.kernel.Fence()
}

// FenceAt has the engine and the former ones fence all backends with balance = "single" at that
// time, unless it is zero.
func (p *Plane) FenceAt(at time.Time) {
	if p.opts.Formers != nil {
		p.opts.Formers.FenceAt(at)
	}
	if e, ok := p.engine.(interface{ FenceAt(time.Time) }); ok {
		e.FenceAt(at)
	}
}

// Exclude replaces the primaries that count as down although they pass their check, each with the
// reason. The caller must not change the map afterwards.
func (p *Plane) Exclude(why map[healthcheck.Key]string) {
	if !maps.Equal(why, p.excluded.Get()) {
		p.excluded.Set(why)
		p.applyHealth()
	}
}

// withExcluded returns the verdicts with the excluded servers down. They lose their sessions as a
// demoted primary does.
func (p *Plane) withExcluded(verdicts Verdicts) Verdicts {
	down := map[healthcheck.Key]healthcheck.Verdict{}
	for key, why := range p.excluded.Get() {
		v := verdicts.Of(key)
		if !v.Up {
			continue
		}
		if v.Probed && !v.Failing { // Otherwise the check has the better reason.
			v.Why, v.Excluded = why, true
		}
		v.Up, v.Demoted = false, true
		down[key] = v
	}
	return verdicts.With(down)
}

// VIPsBefore returns the names of the VIPs whose frontends use one of the backends.
func VIPsBefore(c *config.Config, backends []string) (names []string) {
	if c == nil || len(backends) == 0 {
		return nil
	}
	for _, v := range c.VIPs {
		if slices.ContainsFunc(c.BackendsBehind(v.Name), func(b *config.Backend) bool { return slices.Contains(backends, b.Name) }) {
			names = append(names, v.Name)
		}
	}
	return names
}
