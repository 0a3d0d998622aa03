package engine

import (
	"sync"

	"github.com/skeinlb/skein/engine/internal/exchange"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/engine/proxy"
	"github.com/skeinlb/skein/internal/outcome"
)

// outcomes takes the counts from the loops. Each loop has two counters, and fills one of them.
type outcomes struct {
	mu sync.Mutex
	// mu guards the following.
	spare []*outcome.Counter[exchange.Label] // by loop

	indexed *plan.Plan
	sites   map[[2]string]string // By frontend and host, for the plan indexed.
}

func (o *outcomes) start(workers []*proxy.Worker, accepts *outcome.Accepts) {
	for _, w := range workers {
		w.Outcomes().Accepts = accepts
		w.Outcomes().Swap(outcome.NewCounter[exchange.Label](len(workers)))
		o.spare = append(o.spare, outcome.NewCounter[exchange.Label](len(workers)))
	}
}

// Outcomes returns the attempts that have ended since the last call. It needs Options.Counts.
func (e *Engine) Outcomes() (cells []outcome.Cell) {
	o := &e.outcomes
	o.mu.Lock()
	defer o.mu.Unlock()
	var done sync.WaitGroup
	for i, w := range e.workers {
		if !w.Outcomes().Used() {
			continue
		}
		done.Add(1)
		if !post(w, func() { o.spare[i] = w.Outcomes().Swap(o.spare[i]); done.Done() }) {
			done.Done()
		}
	}
	done.Wait()
	for _, c := range o.spare {
		cells = c.Drain(cells)
	}
	return o.placeHandshakes(e.plan.Load(), cells)
}

// placeHandshakes moves handshakes to the site that their SNI names, and removes the SNI.
func (o *outcomes) placeHandshakes(p *plan.Plan, cells []outcome.Cell) []outcome.Cell {
	kept := cells[:0]
	var moved []outcome.Cell
	for _, c := range cells {
		if c.Route == "" {
			rest := c.Samples[:0]
			for _, a := range c.Samples {
				site := o.siteFor(p, c.Frontend, a.Path)
				a.Path = ""
				if site == "" {
					rest = append(rest, a)
				} else {
					moved = append(moved, outcome.One(outcome.Place{Frontend: c.Frontend, Site: site}, c.Cause, a))
					moved[len(moved)-1].Detail = c.Detail
				}
			}
			c.Samples = rest
		}
		if len(c.Samples) > 0 {
			kept = append(kept, c)
		}
	}
	return append(kept, moved...)
}

func (o *outcomes) siteFor(p *plan.Plan, frontend, host string) string {
	if host == "" {
		return ""
	}
	if o.indexed != p {
		o.indexed, o.sites = p, map[[2]string]string{}
		for _, f := range p.Config.Frontends {
			for _, r := range f.Routes {
				for _, h := range r.Hosts {
					o.sites[[2]string{f.Name, h}] = r.TrafficName()
				}
			}
		}
	}
	site := o.sites[[2]string{frontend, host}]
	for i := 0; site == "" && i < len(host); i++ {
		if host[i] == '.' {
			site = o.sites[[2]string{frontend, "*" + host[i:]}]
		}
	}
	return site
}
