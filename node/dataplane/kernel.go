package dataplane

import (
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/watch"
)

// Kernel serves some frontends in the engine's place. *forwarding.Forwarder is one.
type Kernel interface {
	Sync() // It returns when the kernel has the engine's newest plan.
	Fence() error
	AddStats(*engine.Stats)
	Outcomes() []outcome.Cell
	Connections(c engine.ConnectionChoice, most int, end bool) ([]engine.Connection, int)
	EachDown(func(backend, server, why string, since time.Time))
	Status() fact.Set
}

// SetKernel makes k a part of the Plane. It is called before any other method that uses the engine.
func (p *Plane) SetKernel(k Kernel) { p.kernel = k }

// Plans is the engine's plan in force. It stays nil on a witness and in a simulation.
func (p *Plane) Plans() *watch.Value[*plan.Plan] {
	if e, ok := p.engine.(*engine.Engine); ok {
		return e.Plans()
	}
	return new(watch.Value[*plan.Plan])
}

// Stats returns what the engine and the kernel have counted. The gauges include former agents.
func (p *Plane) Stats() engine.Stats { return p.statsOf(nil) }

// statsOf is Stats with at least the wanted backends. nil wants all.
func (p *Plane) statsOf(wanted func(backend string) bool) (st engine.Stats) {
	if e, ok := p.engine.(*engine.Engine); ok {
		st = e.StatsOf(wanted)
	} else {
		st = p.engine.Stats()
	}
	if p.kernel != nil {
		p.kernel.AddStats(&st)
	}
	if p.opts.Formers != nil {
		p.opts.Formers.AddStats(&st)
	}
	return st
}

// forwardingOf returns how a frontend is served now, if the kernel should forward it.
func forwardingOf(f engine.FrontendStats) string {
	switch {
	case f.Forwarding == config.ForwardProxy:
		return ""
	case f.InKernel:
		return f.Forwarding.String()
	}
	return config.ForwardProxy.String()
}
