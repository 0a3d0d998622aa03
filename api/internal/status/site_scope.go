package status

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/internal/base/subject"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// SiteScope is all that belongs to a site, for choosing its changes, events and incidents.
type SiteScope struct {
	config.SiteSummary
	Frontends    []*config.Frontend
	Routes       []*config.Route // Each is there once, however many frontends have it.
	Certificates []string        // These are its own, or else those that fit its hosts.

	subjects map[subject.Subject]bool
}

// Has reports whether something with these subjects may concern the site.
func (s *SiteScope) Has(about subject.Set) bool {
	for one := range about.All() {
		if one == subject.Everything || s.subjects[one] {
			return true
		}
	}
	return false
}

// ScopeOfSite finds a site as Config.SiteNamed does.
func ScopeOfSite(v *state.View, name string) (*SiteScope, error) {
	if site, found := v.Config.SiteNamed(name); found {
		return ScopesOf(v, []config.SiteSummary{site})[0], nil
	}
	var names []string
	for _, site := range v.Config.SiteSummaries() {
		names = append(names, site.DisplayName())
	}
	return nil, document.Errorf(document.CodeNotFound, phrase.Suggest(name, names, "`skein site list` shows all"), "there is no site %q", name)
}

// ScopesOf returns the scopes of some sites of v, in their order.
func ScopesOf(v *state.View, sites []config.SiteSummary) []*SiteScope {
	if len(sites) == 0 {
		return nil
	}
	all, byName := make([]*SiteScope, len(sites)), make(map[string]*SiteScope, len(sites))
	for i, site := range sites {
		all[i] = &SiteScope{SiteSummary: site, subjects: map[subject.Subject]bool{}}
		all[i].add(subject.Site, site.Name)
		all[i].add(subject.Traffic, site.TrafficName)
		all[i].add(subject.Backend, site.Backends...)
		byName[site.Name] = all[i]
	}
	for _, f := range v.Config.Frontends {
		for _, r := range f.Routes {
			if r.Site != nil && byName[r.Site.Name] != nil {
				byName[r.Site.Name].addRoute(f, r)
			}
		}
		for _, r := range f.Rules {
			if r.Site != nil && byName[r.Site.Name] != nil {
				byName[r.Site.Name].addLists(r.When, r.Refused)
			}
		}
	}
	var shown map[string][]string
	for _, s := range all {
		if s.SharesCertificates && shown == nil {
			shown = certificatesByHost(v)
		}
		s.addCertificates(shown)
	}
	return all
}

func (s *SiteScope) add(kind subject.Kind, names ...string) {
	for _, name := range names {
		s.subjects[kind.Named(name)] = true
	}
}

func (s *SiteScope) addLists(conditions ...*config.Cond) {
	for _, when := range conditions {
		s.add(subject.List, config.Condition{When: when}.Lists()...)
	}
}

func (s *SiteScope) addRoute(f *config.Frontend, r *config.Route) {
	if !slices.Contains(s.Frontends, f) {
		s.Frontends = append(s.Frontends, f)
		s.add(subject.Frontend, f.Name)
		s.add(subject.VIP, f.VIPs...)
		s.add(subject.List, slices.Concat(f.Allow, f.Deny)...)
	}
	if !slices.ContainsFunc(s.Routes, func(o *config.Route) bool { return o.Name == r.Name }) {
		s.Routes = append(s.Routes, r)
		s.addLists(r.When)
		s.add(subject.Map, r.Map)
		s.add(subject.Split, config.SplitName(r))
	}
}

func (s *SiteScope) addCertificates(byHost map[string][]string) {
	s.Certificates = s.NamedCertificates()
	if s.SharesCertificates {
		for _, host := range s.Hosts {
			_, parent, _ := strings.Cut(host, ".")
			s.Certificates = config.Union(slices.Concat(s.Certificates, byHost[host], byHost["*."+parent]))
		}
	}
	s.add(subject.Certificate, s.Certificates...)
}

// certificatesByHost returns the certificates that frontends show, by the names that they have.
func certificatesByHost(v *state.View) map[string][]string {
	byHost := map[string][]string{}
	for _, use := range v.Certified().CertificateUses() {
		if use.Frontend == "" {
			continue
		}
		hosts := config.ManagedNames(use.Certificate)
		stored, _ := v.Certificate(use.Certificate)
		for _, p := range stored.Pairs {
			info, _ := cert.InfoOf(p.Chain) // An unreadable chain has no names.
			hosts = slices.Concat(hosts, info.Names)
		}
		for _, host := range hosts {
			byHost[strings.ToLower(host)] = append(byHost[strings.ToLower(host)], use.Certificate)
		}
	}
	return byHost
}
