package dataplane

import (
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/monitor"
	"github.com/skeinlb/skein/state"
)

// runningShifts returns the steps of v that are to be counted.
func runningShifts(v *state.View) (all []monitor.Shift) {
	if len(v.Shifts) == 0 {
		return nil
	}
	var backends map[string]*config.Backend
	for _, split := range config.SplitsOf(v.Config) {
		shift := v.Shifts[split.Name]
		if !shift.Runs() {
			continue
		}
		if backends == nil {
			backends = config.BackendsByName(v.Config)
		}
		one := monitor.Shift{Step: shift.StepIndex, Canary: shift.Backend, Backends: sidesOf(split, shift.Backend, backends)}
		inForce, _ := v.SplitInForce(split.Name, split.Shares)
		for _, s := range inForce.Shares {
			if s.Backend != shift.Backend && s.Weight > 0 {
				one.Others = append(one.Others, s.Backend)
			}
		}
		for _, r := range split.Routes {
			one.Routes = append(one.Routes, outcome.Place{Frontend: r.Frontend, Route: r.Route})
		}
		all = append(all, one)
	}
	return all
}

// sidesOf assigns the backends of a split to their sides, with those to which they hand requests
// on. One that both sides use is evidence for neither.
func sidesOf(split *config.Split, canary string, backends map[string]*config.Backend) map[string]monitor.ShiftBackend {
	sides, common := map[string]monitor.ShiftBackend{}, map[string]bool{}
	for _, s := range split.Shares {
		for b := backends[s.Backend]; b != nil; b = backends[b.Otherwise()] {
			side := monitor.ShiftBackend{OfCanary: s.Backend == canary, Serverless: len(b.Servers) == 0}
			if other, known := sides[b.Name]; known && other != side {
				common[b.Name] = true
			}
			sides[b.Name] = side
		}
	}
	for name := range common {
		delete(sides, name)
	}
	return sides
}

// usable implements monitor.Options.Usable.
func (p *Plane) usable(backend string) bool {
	e, ok := p.engine.(*engine.Engine)
	return !ok || e.Usable(backend)
}
