package config

import (
	"cmp"
	"maps"
	"slices"
)

// SiteSummary is a site over all its frontends.
type SiteSummary struct {
	*Site
	Backends []string // Its routes can lead to these. They are sorted.

	TrafficName string // Its traffic is counted under this name.

	// SharesCertificates reports that its hosts get certificates that it does not name.
	SharesCertificates bool
}

// SiteSummaries returns the sites of c, sorted by name. c may be nil.
func (c *Config) SiteSummaries() []SiteSummary {
	if c == nil {
		return nil
	}
	byName, backends := map[string]SiteSummary{}, BackendsByName(c)
	for _, f := range c.Frontends {
		for _, r := range f.Routes {
			if r.Site == nil {
				continue
			}
			names := byName[r.Site.Name].Backends
			if r.Site.Passthrough != "" {
				names = append(names, r.Site.Passthrough)
			}
			for _, name := range r.Backends() {
				for b := backends[name]; b != nil; b = backends[b.Otherwise()] {
					names = append(names, b.Name)
				}
			}
			secure := f.TLS != nil && !r.Site.Plain && r.Site.Passthrough == ""
			shares := secure && (r.Site.Certificates == nil || slices.Contains(r.Site.Certificates, AnyCertificate))
			byName[r.Site.Name] = SiteSummary{r.Site, names, cmp.Or(r.TrafficName(), f.Name), shares || byName[r.Site.Name].SharesCertificates}
		}
	}
	all := slices.SortedFunc(maps.Values(byName), func(a, b SiteSummary) int { return cmp.Compare(a.Name, b.Name) })
	for i := range all {
		all[i].Backends = Union(all[i].Backends)
	}
	return all
}

// DisplayNames returns the display names of the sites with these names.
func (c *Config) DisplayNames(sites []string) (names []string) {
	for _, s := range c.SiteSummaries() {
		if slices.Contains(sites, s.Name) {
			names = append(names, s.DisplayName())
		}
	}
	return names
}

// RemovedSites returns the names of the sites of old that next lacks. A site is only renamed if new
// sites have all its hosts, or if other sites have gained them.
func RemovedSites(old, next *Config) (names []string) {
	hostsOf := func(s SiteSummary) []string {
		if s.Hosts == nil {
			return []string{"*"}
		}
		return s.Hosts
	}
	before, had := old.SiteSummaries(), map[[2]string]bool{}
	for _, s := range before {
		for _, host := range hostsOf(s) {
			had[[2]string{s.Name, host}] = true
		}
	}
	stays, gained := map[string]bool{}, map[string]bool{}
	for _, s := range next.SiteSummaries() {
		stays[s.Name] = true
		for _, host := range hostsOf(s) {
			gained[host] = gained[host] || !had[[2]string{s.Name, host}]
		}
	}
	for _, s := range before {
		if !stays[s.Name] && slices.ContainsFunc(hostsOf(s), func(host string) bool { return !gained[host] }) {
			names = append(names, s.Name)
		}
	}
	return names
}
