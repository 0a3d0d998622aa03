package traffic

import (
	"slices"

	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/internal/base/subject"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/state"
)

// siteScopes relates incidents to the sites of a view. It serves one request, and finds the scopes
// only if an incident needs them.
type siteScopes struct {
	view   *state.View
	scopes []*status.SiteScope
}

func (s *siteScopes) all() []*status.SiteScope {
	if s.scopes == nil {
		s.scopes = status.ScopesOf(s.view, s.view.Config.SiteSummaries())
	}
	return s.scopes
}

// trafficNames returns those of the sites that have one of the objects.
func (s *siteScopes) trafficNames(about subject.Set) (names []string) {
	for _, site := range s.all() {
		if site.Has(about) {
			names = append(names, site.TrafficName)
		}
	}
	return config.Union(names)
}

// concerning returns a function that reports whether an event concerns a site of the incident.
// Without site blocks, every event may.
func (s *siteScopes) concerning(in *outcome.Joined) func(subject.Set) bool {
	hit := slices.DeleteFunc(slices.Clone(s.all()), func(site *status.SiteScope) bool { return !hasHit(in, site) })
	return func(about subject.Set) bool {
		return len(hit) == 0 || slices.ContainsFunc(hit, func(site *status.SiteScope) bool { return site.Has(about) })
	}
}

// hasHit reports whether the clients of a site may have suffered in an incident.
func hasHit(in *outcome.Joined, site *status.SiteScope) bool {
	if noHostServed := in.Unserved != "" && in.Site == ""; noHostServed {
		return true
	}
	if slices.Contains(in.Places, site.TrafficName) || slices.Contains(in.Sites, site.TrafficName) {
		return true
	}
	// What fails before its site is known is counted for the frontend.
	return slices.ContainsFunc(site.Frontends, func(f *config.Frontend) bool {
		ofFrontend := outcome.Incident{Frontend: f.Name, Site: f.Name}
		return slices.Contains(in.Places, ofFrontend.Where())
	})
}
