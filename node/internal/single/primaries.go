package single

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/skeinlb/skein/healthcheck"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// primaries follows the roles in all backends whose check asks a server whether it is the primary,
// and keeps clients from those that have other data than the writer. Switch.Run owns it.
type primaries struct {
	roles watch.Value[map[string]roles] // by backend; only those with marks

	// hint returns how an operator gives the clients to a replaced primary.
	hint func(healthcheck.Key) string

	stepped time.Time
	counted healthcheck.Verdicts // as of the last step

	// promotions has the standbys that were promoted beside the chosen server of a backend with
	// balance = "single", each with the epoch of that choice. They count only against that choice.
	promotions map[healthcheck.Key]state.Epoch

	// These are the results of the last step.
	reports map[string]rolesReport     // by backend; it is nil if there is no database
	held    map[healthcheck.Key]string // These servers get no clients, for that reason.
	lacking []string                   // Only a held server of these backends is up on this node.
}

// hasRoles reports whether several servers of b may each call themselves the primary. Sentinels and
// Patroni name only one.
func hasRoles(b *config.Backend) bool {
	return b.Check != nil && b.Check.Role == "primary" && b.Check.Sentinels == nil
}

// serverID identifies a server across renames, and across changes of the address behind its DNS
// name.
func serverID(s *config.Server) string {
	if s.Host != "" && s.Of == "" {
		return s.Written()
	}
	return addressOf(s)
}

// restore takes the roles that an earlier process has stored.
func (p *primaries) restore(stored map[string]roles) {
	if p.roles.Get() == nil {
		p.roles.Set(stored)
	}
}

// step applies the newest checks and the reports of the nodes that are heard.
func (p *primaries) step(v *state.View, served *config.Config, verdicts healthcheck.Verdicts, gates map[string]*gate, heard []*report) {
	if served == nil {
		return
	}
	now, before, followed := time.Now(), p.roles.Get(), p.reports
	interrupted := now.Sub(p.stepped) > lease
	all := map[string]roles{}
	for name, r := range before {
		if _, remembered := v.Choices[name]; remembered && served.Backend(name) == nil {
			all[name] = r // A rollback may bring the backend back.
		}
	}
	p.reports, p.held, p.lacking = nil, map[healthcheck.Key]string{}, nil
	promotions := map[healthcheck.Key]state.Epoch{}
	for _, b := range served.Backends {
		if !hasRoles(b) {
			continue
		}
		d := p.sight(v, b, verdicts, now)
		if d.sharded {
			p.conclude(b, d, roles{})
			continue
		}
		r, known := before[b.Name]
		if _, old := followed[b.Name]; !known && !old {
			r = inheritRoles(before, d)
		}
		if g := gates[b.Name]; g != nil && b.Balance == config.Single {
			r = followChoice(r, d, b, g, heard)
			for _, s := range d.servers {
				key := healthcheck.Key{Backend: b.Name, Server: s.name}
				if at, had := p.promotions[key]; r.overtakes(s) || had && at == g.Known && s.passes && !s.disabled {
					promotions[key] = g.Known
				}
			}
		} else {
			r.Claim.Lapsed = r.Claim.Writer != "" && (r.Claim.Lapsed || interrupted)
			r = r.follow(d, reportsOf(heard, b.Name))
		}
		r = r.prune(d)
		if len(r.Marks) > 0 {
			all[b.Name] = r
		}
		p.conclude(b, d, r)
	}
	p.stepped, p.counted, p.promotions = now, verdicts, promotions
	if len(all)+len(before) > 0 && !reflect.DeepEqual(all, before) {
		p.roles.Set(all)
	}
}

func (p *primaries) sight(v *state.View, b *config.Backend, verdicts healthcheck.Verdicts, now time.Time) database {
	d := database{now: now, lag: 2*b.Check.Interval + b.Check.Timeout, mayShareWrites: b.Check.Kind == config.CheckMySQL}
	for _, r := range serversOf(b, v, verdicts) {
		key := healthcheck.Key{Backend: b.Name, Server: r.Name}
		is, was := verdicts.Of(key), p.counted.Of(key)
		d.servers = append(d.servers, sighting{
			id: serverID(b.Server(r.Name)), name: r.Name, disabled: r.Health == disabled,
			probed: is.Probed, up: is.Up || !is.Probed, since: is.Since,
			passes: is.Probed && !is.Failing, standby: is.OtherRole,
			fresh:     is.Probed && !is.Pending && is.Checks != was.Checks,
			promoted:  is.Origin == healthcheck.Promoted && is.Up && !was.Up,
			restarted: is.Origin == healthcheck.Restarted, followed: is.Followed,
		})
		d.sharded = d.sharded || is.Shard
	}
	for _, s := range b.Servers {
		if s.Lost() && s.Host != "" { // A promotion replaces it too.
			d.servers = append(d.servers, sighting{id: serverID(s), name: s.Name, probed: true})
		}
	}
	return d
}

// inheritRoles returns the roles for a new backend: those of the one that it renames or copies.
func inheritRoles(all map[string]roles, d database) roles {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if slices.ContainsFunc(d.servers, func(s sighting) bool { return all[name].Marks[s.id] != mark{} }) {
			return all[name]
		}
	}
	return roles{}
}

// followChoice returns the roles of a backend with balance = "single", whose writer the cluster
// chooses.
func followChoice(r roles, d database, b *config.Backend, g *gate, heard []*report) roles {
	r.Claim, d.epoch = claim{}, g.Known
	for _, o := range heard {
		// Marks from a newer choice would make this node's outdated writer look promoted.
		if o.Backends[b.Name].Known.Compare(g.Known) <= 0 {
			r = r.merge(o.Roles[b.Name].Marks)
		}
	}
	i := slices.IndexFunc(b.Servers, func(s *config.Server) bool { return addressOf(s) == g.Choice.Address })
	if i < 0 || g.Choice.Retired {
		return r.observe(d, "")
	}
	writer := serverID(b.Servers[i])
	return r.promote(d, writer).observe(d, writer)
}

func reportsOf(heard []*report, backend string) (all []rolesReport) {
	for _, o := range heard {
		if r, has := o.Roles[backend]; has {
			all = append(all, r)
		}
	}
	return all
}

// conclude adds a backend to the results of the step.
func (p *primaries) conclude(b *config.Backend, d database, r roles) {
	own := rolesReport{roles: r}
	usable, unusable := false, false
	for _, s := range d.servers {
		key := healthcheck.Key{Backend: b.Name, Server: s.name}
		switch {
		case b.Balance == config.Single && r.Marks[s.id].Stray:
			p.held[key] = "it has restarted as a second primary, and may lack writes; make it a standby, or " + p.hint(key)
		case b.Balance == config.Single && r.Marks[s.id].Role == roleReplaced:
			p.held[key] = "it is a replaced primary, and lacks the writes since then; make it a standby, or " + p.hint(key)
		case r.yields(d, s.id):
			p.held[key] = "it is a second primary beside the one that has the clients; make it a standby, or disable the other"
			unusable = unusable || s.up && s.passes
		default:
			usable = usable || s.up || s.passes // Another node may have seen a promotion first.
		}
		if s.passes {
			own.Passing = append(own.Passing, s.id)
		}
	}
	if unusable && !usable {
		p.lacking = append(p.lacking, b.Name)
	}
	if p.reports == nil {
		p.reports = map[string]rolesReport{}
	}
	p.reports[b.Name] = own
}

// annotate adds the results of the last step to the report about the servers of a backend.
//
// One check releases a replaced primary that was rebuilt as a standby, but it stays up for some more.
// The leader must not choose it meanwhile, because that would replace the only primary.
func (p *primaries) annotate(backend string, servers []serverReport, verdicts healthcheck.Verdicts) {
	for i, s := range servers {
		key := healthcheck.Key{Backend: backend, Server: s.Name}
		_, held := p.held[key]
		servers[i].Replaced = held || verdicts.Of(key).Up && verdicts.Of(key).OtherRole
		_, servers[i].Promoted = p.promotions[key]
	}
}

// heardReports returns the reports of the members that send frames. It needs no echo, so a node
// that has just started learns the roles with the first frame.
func (s *Switch) heardReports(v *state.View) (all []*report) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range v.Nodes {
		if p := s.peers[n.Name]; p != nil && time.Since(p.framed) < lease/2 {
			all = append(all, p.report)
		}
	}
	return all
}
