package engine

import (
	"slices"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
)

// ServerVerdict is the running engine's state of the server with that index in Former.Servers.
type ServerVerdict struct {
	Index   int
	Removed bool // The running engine lacks it, and has no results of its checks.

	Usable, Unreachable, LastResort, Replaced, Suspect bool
	Less                                               int

	Admin  plan.Admin
	Weight int

	CloseOnDown, KeepOnDown bool
	HealthyPeer             bool // Another server of the backend would take its clients.
}

// Eviction names clients that may not stay.
type Eviction struct {
	Origin Origin
	Drop   config.Drop
}

// Revisions counts the changes that may concern the connections of a former engine.
type Revisions struct{ Servers, Denials, Accesses uint64 }

// Revisions changes after the engine has applied such a change to its own connections.
func (e *Engine) Revisions() *watch.Value[Revisions] { return &e.revisions }

func (e *Engine) noteServersChanged() {
	e.revisions.Update(func(r Revisions) Revisions { r.Servers++; return r })
}

// Judge decides for one former engine, by the plan in force. It is for one goroutine.
type Judge struct {
	e        *Engine
	refs     []ServerRef
	backends map[string]bool // of the former engine
	sent     []ServerVerdict // by index; nil before the first call of Verdicts

	plan    *plan.Plan
	matches []*plan.Server // in plan, by index; nil where it has none
}

// Judge returns the judge of a former engine with these servers.
func (e *Engine) Judge(servers []ServerRef) *Judge {
	j := &Judge{e: e, refs: servers, backends: map[string]bool{}}
	for _, ref := range servers {
		j.backends[ref.Backend] = true
	}
	return j
}

// match finds the former engine's servers in the plan in force.
func (j *Judge) match() {
	p := j.e.plan.Load()
	if p == j.plan {
		return
	}
	j.plan, j.matches = p, make([]*plan.Server, len(j.refs))
	var byAddress map[string][]*plan.Server
	for i, ref := range j.refs {
		if _, s := serverIn(p, ref.Backend, ref.Name); s != nil && refOf(s) == ref {
			j.matches[i] = s
			continue
		}
		if byAddress == nil {
			byAddress = serversByAddress(p)
		}
		j.matches[i] = j.renamed(ref, byAddress[ref.Address])
	}
}

func serversByAddress(p *plan.Plan) map[string][]*plan.Server {
	all := map[string][]*plan.Server{}
	for _, b := range p.Backends {
		for _, s := range b.Servers {
			if at := refOf(s).Address; at != "" {
				all[at] = append(all[at], s)
			}
		}
	}
	return all
}

// renamed returns the only server at ref's address that is in the same backend, or in a new one if
// that is gone. Another old backend does not count: its check may ask for another database role.
func (j *Judge) renamed(ref ServerRef, sameAddress []*plan.Server) *plan.Server {
	backendStays := j.plan.Backend(ref.Backend) != nil
	candidates := slices.DeleteFunc(slices.Clone(sameAddress), func(s *plan.Server) bool {
		if backendStays {
			return s.Backend != ref.Backend
		}
		return j.backends[s.Backend]
	})
	if len(candidates) != 1 {
		return nil
	}
	return candidates[0]
}

// Verdicts returns those that have changed since the last call, and all at the first.
func (j *Judge) Verdicts() (changed []ServerVerdict) {
	j.match()
	first := j.sent == nil
	if first {
		j.sent = make([]ServerVerdict, len(j.refs))
	}
	for i := range j.refs {
		if v := j.verdict(i); first || v != j.sent[i] {
			j.sent[i], changed = v, append(changed, v)
		}
	}
	return changed
}

func (j *Judge) verdict(i int) ServerVerdict {
	s := j.matches[i]
	if s == nil {
		v := ServerVerdict{Index: i, Removed: true, Admin: plan.Drain, Weight: -1}
		if b := j.plan.Backend(j.refs[i].Backend); b != nil {
			v.KeepOnDown, v.HealthyPeer = b.KeepOnDown, b.HasHealthyBesides(nil)
		}
		return v
	}
	b := j.plan.Backend(s.Backend)
	return ServerVerdict{
		Index: i, Usable: s.Usable.Load(), Unreachable: s.Unreachable.Load(), LastResort: s.LastResort.Load(),
		Replaced: s.Replaced.Load(), Suspect: s.Suspicion.Suspect(), Less: int(s.Less.Load()),
		Admin: plan.Admin(s.Admin.Load()), Weight: int(s.WeightOverride.Load()),
		CloseOnDown: b.CloseOnDown, KeepOnDown: b.KeepOnDown, HealthyPeer: b.HasHealthyBesides(s.Live),
	}
}

// frontends returns the frontend of each listener of the plan, also where that is not open.
func (j *Judge) frontends() map[addr]*plan.Frontend {
	j.match()
	all := map[addr]*plan.Frontend{}
	for _, f := range j.plan.Frontends {
		for _, l := range f.Listeners {
			all[addrOf(l)] = f
		}
	}
	return all
}

// Evictions returns those of the origins that the frontend at their listener denies. Where there is
// none any more, only bans apply.
func (j *Judge) Evictions(origins []Origin) (all []Eviction) {
	frontends, bans := j.frontends(), j.plan.List(config.Bans)
	for _, o := range origins {
		switch f := frontends[addr{o.Listener, o.UDP}]; {
		case f != nil && f.Denies(o.Client):
			all = append(all, Eviction{o, f.Drop})
		case f == nil && bans != nil && bans.Contains(o.Client):
			all = append(all, Eviction{o, config.DropReset})
		}
	}
	return all
}

// Load is a census by the names of the running engine.
type Load struct {
	frontends map[string]int64
	servers   map[string]map[string]ServerLoad // by backend and name
}

// Load translates a census.
func (j *Judge) Load(c Census) Load {
	load := Load{map[string]int64{}, map[string]map[string]ServerLoad{}}
	frontends := j.frontends()
	for _, f := range c.Frontends {
		if now := frontends[addr{f.Listener, f.UDP}]; now != nil {
			f.Name = now.Name
		}
		load.frontends[f.Name] += f.Open
	}
	for _, one := range c.Servers {
		if one.Index < 0 || one.Index >= len(j.matches) || j.matches[one.Index] == nil {
			continue
		}
		s := j.matches[one.Index]
		if load.servers[s.Backend] == nil {
			load.servers[s.Backend] = map[string]ServerLoad{}
		}
		sum := load.servers[s.Backend][s.Name]
		load.servers[s.Backend][s.Name] = ServerLoad{Active: sum.Active + one.Active, Open: sum.Open + one.Open}
	}
	return load
}

// AddTo adds the load to the gauges of st. Counters stay, because each process begins them at zero.
func (l Load) AddTo(st *Stats) {
	for i := range st.Frontends {
		st.Frontends[i].Ended -= uint64(l.frontends[st.Frontends[i].Name]) // It may wrap; Open is right.
	}
	for i := range st.Backends {
		b := &st.Backends[i]
		servers := l.servers[b.Name]
		for k := 0; k < len(b.Servers) && len(servers) > 0; k++ {
			one := servers[b.Servers[k].Name]
			b.Active += one.Active
			b.Servers[k].Active += one.Active
			b.Servers[k].Open += one.Open
		}
	}
}
