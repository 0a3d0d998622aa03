package dataplane

import (
	"cmp"
	"slices"
	"time"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/node/internal/vipstate"
)

// Clients returns what each frontend has counted. Unlike Stats, it copies nothing of the servers.
func (p *Plane) Clients() map[string]vipstate.Clients {
	plan := p.Plans().Get()
	if plan == nil {
		return nil
	}
	var st engine.Stats
	for _, f := range plan.Frontends {
		st.Frontends = append(st.Frontends, engine.FrontendStats{Name: f.Name, Totals: f.Stats.Totals()})
	}
	if p.kernel != nil {
		p.kernel.AddStats(&st)
	}
	clients := make(map[string]vipstate.Clients, len(st.Frontends))
	for _, f := range st.Frontends {
		clients[f.Name] = vipstate.Clients{Connections: f.Connections, Requests: f.Requests}
	}
	return clients
}

// servedWithin is shorter than the time after which a port counts as closed. So the clients from
// before that do not count.
const servedWithin = 3 * time.Second

// Serves reports whether this node has clients and none of them fail. Each of the frontends must
// have served one just now.
func (p *Plane) Serves(frontends []string) bool {
	if p.idle || slices.ContainsFunc(p.outcomes.Findings().Get(), func(f outcome.Finding) bool { return !f.Slow }) {
		return false
	}
	served := func(since time.Time, names ...string) bool {
		t := p.outcomes.Recent(names, since)
		return t.Attempts > t.Errors
	}
	var all []string
	for _, f := range cmp.Or(p.served.Get(), &config.Config{}).Frontends {
		all = append(all, f.Name)
	}
	idle := func(name string) bool { return !served(time.Now().Add(-servedWithin), name) }
	return served(time.Time{}, all...) && !slices.ContainsFunc(frontends, idle)
}
