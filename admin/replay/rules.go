package replay

import (
	"slices"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/admission"
)

// frontendRules finds the rules of a frontend by host. For the search for openings, each access
// rule is a route before all others. The requests themselves are decided by package admission.
type frontendRules struct {
	sites  config.SiteIndex
	bySite map[*config.Site][]*config.Rule // The key nil has those outside of sites.
}

// indexRules enters the rules of f. It comes before the routes of f are entered.
func (s *side) indexRules(f *config.Frontend) {
	rules := &frontendRules{config.IndexSites(f.Sites()), map[*config.Site][]*config.Rule{}}
	for _, r := range f.Rules {
		rules.bySite[r.Site] = append(rules.bySite[r.Site], r)
		for _, route := range r.AsRoutes() {
			s.routes[[2]string{f.Name, route.Name}] = route
			s.order[route] = len(s.order)
		}
	}
	s.rules[f.Name] = rules
}

// asRoutes returns the routes that stand for the access rules of a host.
func (f *frontendRules) asRoutes(host string) (all []*config.Route) {
	site, patterns := f.sites.Of([]byte(host)), slices.Collect(patternsOf(host))
	matches := func(pattern string) bool { return slices.Contains(patterns, pattern) }
	for _, owner := range slices.Compact([]*config.Site{nil, site}) {
		for _, r := range f.bySite[owner] {
			if r.Covers(site) && (r.Hosts == nil || slices.ContainsFunc(r.Hosts, matches)) {
				all = append(all, r.AsRoutes()...)
			}
		}
	}
	return all
}

// standsForLogin reports whether r is the login or client certificate of a rule. It has no action.
func standsForLogin(r *config.Route) bool {
	return !forwards(r) && !r.Internal && r.Redirect == nil && r.Respond == nil && r.Drop == config.Answered
}

// lostLogin returns a rule whose login or client certificate was has and is lacks, or nil.
func lostLogin(was, is *outcome) *config.Rule {
	for _, r := range was.rules {
		if slices.Contains(was.logins, r.Auth) && !slices.Contains(is.logins, r.Auth) || r.NeedsCertificate && was.certificate && !is.certificate {
			return r.Rule
		}
	}
	return nil
}

// causeInRules names the rule whose login or max_body makes the difference, or returns "".
func (c *Change) causeInRules(was, is *outcome) string {
	at := func(r *config.Rule) string { return r.Title + ", " + c.after.config.Where(r.Pos) }
	for _, r := range slices.Backward(is.rules) {
		if r.MaxBody > 0 && is.reason == admission.BodyTooLarge {
			return at(r.Rule)
		}
	}
	if added := lostLogin(is, was); added != nil && !was.refused {
		return at(added)
	}
	lost := lostLogin(was, is)
	if lost == nil || is.refused {
		return ""
	}
	for _, r := range c.after.fronts[is.front.Name].Rules {
		if r.Name == lost.Name {
			return at(r)
		}
	}
	return lost.Title + " is removed"
}
