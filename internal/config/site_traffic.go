package config

import (
	"cmp"
	"slices"
)

// TrafficName returns the name under which the traffic of r is counted, or "" for its frontend's.
func (r *Route) TrafficName() string {
	if r.Site != nil && r.Site.trafficName != "" {
		return r.Site.trafficName
	}
	return r.FirstHost()
}

// SeparateTraffic gives a site's traffic the site's own name if the usual one does not identify it:
// another site or route has the same first host, or the site has no host and several frontends.
// All other sites keep the usual name, and with it their history and their metrics.
func SeparateTraffic(c *Config) {
	owners := map[string][]string{} // These are by usual name. "" stands for routes outside of sites.
	usual := map[string][]string{}  // These are by site.
	frontends := map[string]bool{}
	add := func(to map[string][]string, key, value string) {
		if !slices.Contains(to[key], value) {
			to[key] = append(to[key], value)
		}
	}
	for _, f := range c.Frontends {
		frontends[f.Name] = true
		ofSites := map[string]bool{} // A route of f for such a host serves the clients of its site.
		for _, s := range f.Sites() {
			ofSites[cmp.Or(s.Hosts...)] = true
		}
		for _, r := range f.Routes {
			if r.Site != nil {
				add(usual, r.Site.Name, cmp.Or(r.FirstHost(), f.Name))
				add(owners, r.FirstHost(), r.Site.Name)
			} else if host := r.FirstHost(); host != "" && !ofSites[host] {
				add(owners, host, "")
			}
		}
	}
	for _, f := range c.Frontends {
		for _, s := range f.Sites() {
			names := usual[s.Name]
			if len(names) == 1 && len(owners[names[0]]) <= 1 {
				continue
			}
			s.trafficName = s.Name
			if frontends[s.Name] { // That name stands for the frontend's other traffic.
				s.trafficName = "site:" + s.Name
			}
		}
	}
}

// CountsTraffic reports whether c counts any traffic under a name.
func (c *Config) CountsTraffic(name string) bool {
	return slices.ContainsFunc(c.Frontends, func(f *Frontend) bool {
		return f.Name == name || slices.ContainsFunc(f.Routes, func(r *Route) bool { return r.TrafficName() == name })
	})
}

// SiteNamed finds a site by its name or address in the file, by the name of its traffic, or by one
// of its hosts, in this order.
func (c *Config) SiteNamed(name string) (SiteSummary, bool) {
	all, stored, host := c.SiteSummaries(), SiteName(name), AsciiHost(name)
	for _, is := range []func(SiteSummary) bool{
		func(s SiteSummary) bool { return s.Name == stored },
		func(s SiteSummary) bool { return s.TrafficName == name },
		func(s SiteSummary) bool { return slices.Contains(s.Hosts, host) && !c.CountsTraffic(name) },
	} {
		if i := slices.IndexFunc(all, is); i >= 0 {
			return all[i], true
		}
	}
	return SiteSummary{}, false
}
