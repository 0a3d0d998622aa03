package dataplane

import (
	"bytes"
	"encoding/json"
	"maps"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/internal/outcome/monitor"
)

// Outcomes knows what the clients of this node get.
func (p *Plane) Outcomes() *monitor.Monitor { return p.outcomes }

// collectOutcomes returns the attempts that the engine and the kernel have seen since its last call.
func (p *Plane) collectOutcomes() []outcome.Cell {
	e, ok := p.engine.(*engine.Engine)
	if !ok {
		return nil
	}
	cells := append(e.Outcomes(), p.unaccepted.take()...)
	if p.kernel != nil {
		cells = append(cells, p.kernel.Outcomes()...)
	}
	return cells
}

// baseline is backendsDown under the revision before a change. That is 0 for a change without a trial.
type baseline struct {
	revision uint64
	down     map[string]bool
}

// markChange begins the comparison for a watch, if c has another text than the configuration in
// force. The caller holds p.mu.
func (p *Plane) markChange(c *config.Config, rollsBackTo uint64) {
	if was := p.applied.Config; was != nil && bytes.Equal(was.Text, c.Text) {
		return
	}
	sites := map[outcome.Place]bool{}
	for _, f := range c.Frontends {
		sites[outcome.Place{Frontend: f.Name, Site: f.Name}] = true
		for _, r := range f.Routes {
			sites[outcome.Place{Frontend: f.Name, Site: r.TrafficName()}] = true
		}
	}
	// A trial of several revisions is judged as one change. So it is excused only for the backends that
	// were down before each of them.
	down := backendsDown(p.checker.Verdicts().Get())
	if was := p.downBefore.Get(); rollsBackTo != 0 && rollsBackTo == was.revision {
		maps.DeleteFunc(down, func(backend string, _ bool) bool { return !was.down[backend] })
	}
	p.downBefore.Set(baseline{rollsBackTo, down})
	p.outcomes.Changed(sites)
}

// backendsDown reports for each backend whether all of its servers fail their checks. It leaves out
// those that this node has not probed: a standby never probes a server without a check.
func backendsDown(verdicts Verdicts) map[string]bool {
	down, probed := map[string]bool{}, map[string]bool{}
	for key, v := range verdicts.All() {
		others, known := down[key.Backend]
		down[key.Backend] = (others || !known) && v.Probed && !v.Up && !v.Pending
		probed[key.Backend] = probed[key.Backend] || v.Probed
	}
	maps.DeleteFunc(down, func(backend string, _ bool) bool { return !probed[backend] })
	return down
}

// countedChange returns what was counted around the last change.
func (p *Plane) countedChange() outcome.Change {
	c := p.outcomes.Change()
	c.Down = backendsDown(p.checker.Verdicts().Get())
	for name, down := range p.downBefore.Get().down {
		if down {
			delete(c.Down, name)
		}
	}
	return c
}

func (p *Plane) outcomeAlarms() fact.Set {
	as := FailureAlarms(p.outcomes.Findings().Get())
	if err := p.outcomes.RecordError(); err != nil {
		as.Add(fact.RecordFailed, "", "free space in data_dir, or repair its disk. Traffic and health status are not affected", "cannot write the traffic history: %v", err)
	}
	return as
}

// ReportOutcomes adds the sites whose clients fail to a report, and the time before the start.
func (p *Plane) ReportOutcomes(r *document.NodeReport) {
	r.Failing = FailingSites(p.outcomes.Findings().Get(), p.served.Get())
	if g := p.outcomes.Absence(); g.Why == outcome.Stopped || g.Why == outcome.Crashed {
		r.Absence = &document.Gap{Node: r.Name, From: g.From, To: g.To, Code: string(g.Why), Why: g.Why.Text()}
	}
}

// InheritIncidents tells the judge what fails on the other nodes.
func (p *Plane) InheritIncidents(nodes []document.NodeStatus) {
	for _, n := range nodes {
		if n.Name == p.opts.Node || n.Report == nil {
			continue
		}
		for _, f := range n.Report.Failing {
			var s outcome.Signature
			if json.Unmarshal([]byte(f.Signature), &s) == nil { // Nodes before 0.8.0 send none.
				p.outcomes.Inherit(time.Now(), s)
			}
		}
	}
}

func (p *Plane) serversOf(in *outcome.Incident) []string { return addressesOf(in, p.served.Get()) }
