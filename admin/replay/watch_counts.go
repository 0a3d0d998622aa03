package replay

import (
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	counted "github.com/skeinlb/skein/internal/outcome"
)

// countedGroups returns what the count of outcomes shows, and the sample cannot. touched has the
// backends that the change has altered or given other requests, each with the one that had these.
func countedGroups(n counted.Change, changed *changedParts, touched map[string]string, refusals Refusals) (groups []document.WatchGroup) {
	tally := (*counted.PartCount).Tally
	if refusals == IgnoreRefusals {
		tally = (*counted.PartCount).TallyWithoutRefusals
	}
	for part, after := range n.After {
		g := document.WatchGroup{Subject: part.Name, Class: counted.LossConnection, After: watchCount(tally(after))}
		if part.By == counted.ByBackend {
			former, ok := touched[part.Name]
			if !ok {
				continue
			}
			g.Subject, g.Class, part.Name = fmt.Sprintf("backend %q", part.Name), counted.LossBackend, former
		}
		g.Before = watchCount(tally(n.Before[part]))
		if after.Cause != "" {
			g.Example = "they " + after.Cause.Text()
		}
		groups = append(groups, g)
	}
	var awaited map[string]bool
	if refusals == IgnoreRefusals {
		awaited = changed.c.backendsOfNewHosts()
	}
	for name, down := range n.Down {
		if changed.c.after.mayBeDown[name] || awaited[name] || !changed.backend(name) {
			continue
		}
		g := document.WatchGroup{Subject: fmt.Sprintf("backend %q", name), Class: counted.LossDown, After: document.WatchCount{Requests: 1}}
		if down {
			g.After.Errors = 1
		}
		groups = append(groups, g)
	}
	for _, f := range changed.c.after.config.Frontends {
		// Clients that an access rule has shut out may stop trying, which ends their traffic too.
		shutOut := refusals == IgnoreRefusals && n.Refused[f.Name]
		if changed.entrance(f.Name) && !shutOut {
			groups = append(groups, document.WatchGroup{
				Subject: fmt.Sprintf("frontend %q", f.Name), Class: counted.LossSilent,
				Before: document.WatchCount{Requests: n.Expected[f.Name]}, After: document.WatchCount{Requests: n.Got[f.Name]},
			})
		}
	}
	return groups
}

// backendsOfNewHosts returns the backends that get only requests which no backend has got before. A
// site may be configured before its application runs, and the rollback of a standing watch would
// undo the rest of the revision.
func (c *Change) backendsOfNewHosts() map[string]bool {
	only := map[string]bool{}
	var others []string
	for _, f := range c.after.config.Frontends {
		rest, former := *f, c.formerFrontends(f)
		rest.Routes = nil
		wasForwarded := func(host string) bool {
			return slices.ContainsFunc(former, func(old *config.Frontend) bool { return c.before.forwardsHost(old, host) })
		}
		for _, r := range f.Routes {
			if r.Hosts == nil && former != nil || slices.ContainsFunc(r.Hosts, wasForwarded) {
				rest.Routes = append(rest.Routes, r)
				continue
			}
			for _, name := range r.Backends() {
				only[name] = true
			}
		}
		others = append(others, rest.Backends()...)
	}
	for _, name := range others {
		delete(only, name)
	}
	return only
}

// formerFrontends returns those that had a port of f before the change, under whatever name.
func (c *Change) formerFrontends(f *config.Frontend) (all []*config.Frontend) {
	for _, old := range c.before.all {
		isOwn := func(l *listener) bool { return l.front.Name == f.Name }
		if slices.ContainsFunc(c.after.listeners[old.Addr.Port()], isOwn) || old.front.Name == f.Name {
			all = append(all, c.before.fronts[old.front.Name])
		}
	}
	return all
}

// forwardsHost reports whether f sends some requests for host to a backend.
func (s *side) forwardsHost(f *config.Frontend, host string) bool {
	for pattern := range patternsOf(host) {
		if slices.ContainsFunc(s.byHost[[2]string{f.Name, pattern}], forwards) {
			return true
		}
	}
	return f.Backend != ""
}

func watchCount(t counted.Tally) document.WatchCount {
	return document.WatchCount{Requests: t.Attempts, Errors: t.Errors, Sampled: t.Sampled, SampledErrors: t.SampledErrors, Clients: t.Clients, FailingClients: t.Failing}
}

// entrance reports whether the change has touched the way on which clients reach a frontend.
func (p *changedParts) entrance(name string) bool {
	return p.differs([3]string{"entrance", name}, func(s *side) *config.Config {
		c := &config.Config{VIPs: s.config.VIPs, BGP: s.config.BGP}
		if i := slices.IndexFunc(s.config.Frontends, func(f *config.Frontend) bool { return f.Name == name }); i >= 0 {
			f := *s.config.Frontends[i]
			f.Routes, f.Rules, f.Passages = nil, nil, nil
			c.Frontends = []*config.Frontend{&f}
		}
		return c
	})
}
