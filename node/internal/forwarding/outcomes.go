package forwarding

import (
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/internal/outcome"
)

// Outcomes returns the connections that the kernel has counted since the last call. They have no
// clients and no times. One goroutine at a time may call it.
func (f *Forwarder) Outcomes() (cells []outcome.Cell) {
	a, t := f.current.Get(), f.tables.Get()
	if a == nil || t == nil || len(a.frontends) == 0 {
		return nil
	}
	counters, err := t.Counters()
	if err != nil {
		return nil // The sweep logs it.
	}
	before := f.counted
	f.counted = counters
	if before == nil && f.opts.Successor { // Its predecessor has counted these.
		return nil
	}
	for key, n := range counters {
		if front, server := a.frontends[key.Frontend], a.servers[key.Server]; front != nil && server != nil {
			cells = appendOutcomes(cells, front, server, before[key], n)
		}
	}
	return cells
}

func appendOutcomes(cells []outcome.Cell, front *frontend, s *plan.Server, before, now forward.Counters) []outcome.Cell {
	add := func(cause outcome.Cause, before, now uint64) {
		if now > before {
			place := outcome.Place{Frontend: front.Name, Site: front.Name, Backend: s.Backend, Server: s.Backend + "/" + s.Name}
			cells = append(cells, outcome.One(place, cause, outcome.Attempt{Weight: now - before}))
		}
	}
	add(outcome.Cause(plan.ConnectRefused.String()), before.Refused, now.Refused)
	switch {
	case front.Mode != config.UDP:
		add(outcome.None, before.Opened, now.Opened)
	case front.Forwarding == config.ForwardNAT && front.Responses > 0:
		add(outcome.None, before.Answered, now.Answered)
	default:
		add(outcome.None, before.Attempts, now.Attempts)
	}
	return cells
}
