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
	for name, down := range n.Down {
		// A site may be configured before its application runs, and the rollback of a standing watch
		// would undo the rest of the revision. So a new backend counts once it takes requests over.
		awaited := refusals == IgnoreRefusals && changed.c.before.backends[name] == nil && touched[name] == ""
		if awaited || changed.c.after.mayBeDown[name] || !changed.backend(name) {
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
