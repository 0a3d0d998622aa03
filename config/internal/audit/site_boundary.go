package audit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/skeinlb/skein/internal/config"
)

// boundaries decides what ends with a site, and warns where one site still depends on another.
type boundaries struct {
	a        *Audit
	backends map[string]*config.Backend
}

func (a *Audit) validateBoundaries() {
	if a.Sites == nil {
		return
	}
	b := boundaries{a, config.BackendsByName(a.Config)}
	identifies := slices.ContainsFunc(a.Config.Frontends, b.hasIdentityHeaders)
	for _, f := range a.Config.Frontends {
		if identifies {
			b.withhold(f)
		}
		b.validateCertificates(f)
		b.validateInternal(f)
	}
	if identifies {
		b.withholdAcrossFrontends()
	}
	b.validateBypasses()
}

// hasIdentityHeaders reports whether f, or one of its routes or rules, sets an identity header.
func (b boundaries) hasIdentityHeaders(f *config.Frontend) bool {
	c := b.a.Config
	byRoute := func(r *config.Route) bool {
		request, _ := f.HeaderEdits(r)
		return len(c.IdentityHeaders(r.Auth, request...)) > 0
	}
	byRule := func(r *config.Rule) bool { return len(c.IdentityHeaders(r.Auth, r.RequestHeaders)) > 0 }
	return len(c.IdentityHeaders(f.Auth, f.RequestHeaders)) > 0 || slices.ContainsFunc(f.Routes, byRoute) || slices.ContainsFunc(f.Rules, byRule)
}

// anyServer stands for the servers of a map, which a command can lead to any backend.
const anyServer = "*"

// serversOf returns the addresses of the servers of some backends, as they are written.
func (b boundaries) serversOf(backends ...string) (all []string) {
	for _, name := range backends {
		for be := b.backends[name]; be != nil; be = b.backends[be.Otherwise()] {
			for _, s := range be.Servers {
				all = append(all, s.Where())
			}
		}
	}
	return all
}

// reach returns the servers that can get a request of r.
func (b boundaries) reach(r *config.Route) []string {
	if r.Map != "" {
		return []string{anyServer}
	}
	all := b.serversOf(r.Backends()...)
	for _, g := range r.Pages {
		all = append(all, b.serversOf(g.Backend)...)
	}
	return all
}

// withhold sets Withheld of the sites of f. A server trusts an identity header whichever host a
// request names. So the header ends with its site only for hosts that reach none of its servers.
func (b boundaries) withhold(f *config.Frontend) {
	c, sites := b.a.Config, f.Sites()
	sets := map[*config.Site][]string{nil: c.IdentityHeaders(f.Auth, f.RequestHeaders)} // nil is the frontend.
	reach := map[*config.Site][]string{nil: b.reach(&config.Route{Pages: f.Pages})}
	for _, r := range f.Routes {
		request, _ := f.HeaderEdits(r)
		sets[r.Site] = append(sets[r.Site], c.IdentityHeaders(r.Auth, request[1:]...)...)
		reach[r.Site] = append(reach[r.Site], b.reach(r)...)
	}
	for _, r := range f.Rules {
		sets[r.Site] = append(sets[r.Site], c.IdentityHeaders(r.Auth, r.RequestHeaders)...)
		if r.Site != nil && c.IdentityHeaders(r.Auth, r.RequestHeaders) != nil {
			reach[r.Site] = config.Union(reach[r.Site], reach[nil]) // It applies on the frontend's routes too.
		}
	}
	trusting := map[string]map[string]bool{} // These servers trust a header.
	wide := map[string]*config.Site{}        // This site has a header removed for the whole frontend.
	for _, s := range sites {
		for _, header := range sets[s] {
			if trusting[header] == nil {
				trusting[header] = map[string]bool{}
			}
			for _, server := range reach[s] {
				trusting[header][server] = true
			}
			if s.IdentityScope != "site" {
				wide[header] = cmp.Or(wide[header], s)
			}
		}
	}
	warned := map[*config.Site]bool{}
	for _, s := range sites {
		s.Withheld = slices.Concat(sets[nil], sets[s])
		for _, header := range slices.Sorted(maps.Keys(trusting)) {
			trusts := func(server string) bool {
				return server == anyServer || trusting[header][server] || trusting[header][anyServer]
			}
			switch from := wide[header]; {
			case slices.Contains(s.Withheld, header):
			case slices.ContainsFunc(reach[s], trusts), slices.ContainsFunc(reach[nil], trusts):
				s.Withheld = append(s.Withheld, header)
			case from != nil && s.IdentityScope != "site":
				s.Withheld = append(s.Withheld, header)
				if from.IdentityScope == "" && !warned[from] {
					warned[from] = true
					b.a.Warnf(b.a.Ranges[from], `write identity_headers = "site" if only its own servers trust the header, or "frontend" to keep this`,
						"site %q sets the identity header %q, which is also removed from the requests of site %q", from.Name, header, s.Name)
				}
			}
		}
	}
}

// withholdAcrossFrontends extends withhold to sites that share a server and no frontend, as short
// sites on two ports do. Sites with another identity_headers keep their frontend as the boundary.
func (b boundaries) withholdAcrossFrontends() {
	sets, reach := map[*config.Site][]string{}, map[*config.Site][]string{}
	for _, f := range b.a.Config.Frontends {
		for _, r := range f.Rules {
			if s := r.Site; s != nil && s.IdentityScope == "site" {
				sets[s] = config.Union(sets[s], b.a.Config.IdentityHeaders(r.Auth, r.RequestHeaders))
			}
		}
		for _, r := range f.Routes {
			if s := r.Site; s != nil && s.IdentityScope == "site" {
				request, _ := f.HeaderEdits(r)
				sets[s] = config.Union(sets[s], b.a.Config.IdentityHeaders(r.Auth, request[1:]...))
				reach[s] = append(reach[s], b.reach(r)...)
			}
		}
	}
	trusted := map[string][]string{} // These are the headers by server.
	var all []string
	for s, headers := range sets {
		all = config.Union(all, headers)
		for _, server := range reach[s] {
			trusted[server] = config.Union(trusted[server], headers)
		}
	}
	for s, servers := range reach {
		for _, server := range servers {
			s.Withheld = config.Union(s.Withheld, trusted[server], trusted[anyServer])
			if server == anyServer {
				s.Withheld = config.Union(s.Withheld, all)
			}
		}
	}
}

// validateCertificates warns of hosts whose certificate is named in another site.
func (b boundaries) validateCertificates(f *config.Frontend) {
	if f.TLS == nil {
		return
	}
	sites := f.Sites()
	index := config.IndexSites(sites)
	hasOwn := len(f.TLS.Certificates) > len(f.TLS.SiteCertificates) || slices.ContainsFunc(b.a.Config.Maps, func(m *config.Map) bool { return config.CertifiedBy(f, m) })
	for _, s := range sites {
		if s.Certificates == nil && s.Hosts != nil && !s.Plain && s.Passthrough == "" && !hasOwn {
			b.a.Warnf(b.a.Ranges[s], "write certificates in the site, or in the frontend", "site %q has no certificate, and depends on those of other sites", s.Name)
		}
	}
	for _, name := range f.TLS.Certificates {
		for _, host := range config.ManagedNames(name) {
			s := index.Of([]byte(host))
			if s != nil && slices.Contains(s.Hosts, host) && s.Certificates != nil && !slices.Contains(s.Certificates, name) {
				b.a.Warnf(b.a.Ranges[s], "delete the host from that certificate, or name the certificate in this site",
					"certificate %q has the host %q, which gets the certificates of its site %q first", name, host, s.Name)
			}
		}
	}
}

// validateInternal warns of internal routes that match the hosts of another site. They have served
// those hosts up to 0.4.0, and only a site without identity_headers can be that old.
func (b boundaries) validateInternal(f *config.Frontend) {
	sites := f.Sites()
	for _, r := range f.Routes {
		if !r.Internal || r.Site == nil || r.Site.IdentityScope != "" {
			continue
		}
		for _, s := range sites[:slices.Index(sites, r.Site)] {
			if s.IdentityScope == "" && hostsOverlap(r.Hosts, s.Hosts) {
				b.a.Warnf(b.a.Ranges[r], fmt.Sprintf("if the servers of site %q send X-Accel-Redirect, write the route there too, or in the frontend", s.Name),
					"internal route %q ends with its site, and does not serve the hosts of site %q", r.Name, s.Name)
				break
			}
		}
	}
}

// hostsOverlap reports whether some host is in both lists. An empty list has all hosts.
func hostsOverlap(a, b []string) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(x string) bool {
		return slices.ContainsFunc(b, func(y string) bool { return config.HostCovers(x, y) || config.HostCovers(y, x) })
	})
}
