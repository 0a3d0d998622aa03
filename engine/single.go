package engine

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/proxy"
	"github.com/skeinlb/skein/internal/config"
)

// choices has the chosen servers by backend, also for plans to come. It has a lock of its own, so
// that a slow Apply does not delay a fence.
type choices struct {
	mu sync.Mutex
	of map[string]plan.Choice
}

// Choose sends all new clients of a backend with balance = "single" to the server with that name
// and address. Such a backend serves no client before, and none after Fence.
func (e *Engine) Choose(backend, server, address string) {
	e.setChoice(backend, plan.Choice{Server: server, Address: address})
}

// Fence takes back Choose, and returns when all connections to the backend's servers are closed.
func (e *Engine) Fence(backend string) {
	e.setChoice(backend, plan.Choice{})
	_ = e.each(func(w *proxy.Worker) error { w.Fence(backend); return nil }) // Ended loops have none.
	e.EndConnections(ConnectionChoice{Backend: backend, OnlyUDP: true})
}

func (e *Engine) setChoice(backend string, c plan.Choice) {
	e.choices.mu.Lock()
	if e.choices.of == nil {
		e.choices.of = map[string]plan.Choice{}
	}
	e.choices.of[backend] = c
	if c == (plan.Choice{}) {
		delete(e.choices.of, backend)
	}
	if b := e.plan.Load().Backend(backend); b != nil {
		b.Room.Choose(c)
	}
	e.choices.mu.Unlock()
	e.follow(serverChanges{backends: []string{backend}})
}

// storePlan makes p the plan of new requests, with the choices in force.
func (e *Engine) storePlan(p *plan.Plan) {
	e.choices.mu.Lock()
	defer e.choices.mu.Unlock()
	old := e.plan.Load()
	for _, b := range p.Backends {
		if old.Backend(b.Name) == b && b.Balance != config.Single { // It is in force already.
			continue
		}
		b.Room.Choose(e.choices.of[b.Name])
		b.Refresh(e.now())
	}
	// The connections of a removed backend stay until its fence, and none may follow that.
	for _, b := range e.plan.Swap(p).Backends {
		if b.Balance == config.Single && p.Backend(b.Name) == nil {
			b.Room.Bar()
		}
	}
}

// FenceAt makes each loop fence all backends with balance = "single" before it handles an event
// after that time. A zero time cancels it. This holds also if the whole process is stopped
// meanwhile.
func (e *Engine) FenceAt(at time.Time) {
	e.choices.mu.Lock()
	chosen := slices.Collect(maps.Keys(e.choices.of))
	e.choices.mu.Unlock()
	for _, w := range e.workers {
		w.SetDeadline(at, func() {
			p := e.plan.Load()
			for _, name := range chosen {
				if p.Backend(name) == nil { // It was renamed, and still has connections.
					w.Fence(name)
				}
			}
			for _, b := range p.Backends {
				if b.Balance == config.Single {
					b.Room.Bar()
					w.Fence(b.Name)
				}
			}
		})
	}
}
