package problems

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/textlist"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
)

// service is what clients ask for: a site, a host of a frontend's routes, or the rest of a frontend.
type service struct {
	name                              string
	label                             string // See config.Site.Label.
	host                              string // the first one
	trafficName                       string // "": Its traffic is counted under its frontend.
	frontends, backends, certificates []string
	layer4, encrypted                 bool
	removed                           bool // Clients still ask for it.
	failures                          []failure
}

// failure is an incident on one node.
type failure struct {
	document.FailingSite
	finding document.Finding
	active  []string // the nodes that take its clients now
}

// isPast reports whether the clients have gone to another node since.
func (f failure) isPast() bool { return !slices.Contains(f.active, f.finding.Node) }

// catalog has the services in the order of the configuration.
type catalog struct {
	all    []*service
	byName map[string]*service
}

func (c *catalog) named(name string) *service {
	if c.byName[name] == nil {
		c.byName[name] = &service{name: name}
		c.all = append(c.all, c.byName[name])
	}
	return c.byName[name]
}

func (c *catalog) addFrontend(f *config.Frontend) {
	add := func(name string, backends ...string) *service {
		s := c.named(cmp.Or(name, "frontend "+f.Name))
		s.frontends, s.backends = textlist.Add(s.frontends, f.Name), textlist.Add(s.backends, backends...)
		s.layer4 = f.Mode != config.HTTP
		return s
	}
	ofSites := map[string]bool{}
	for _, r := range f.Routes {
		site := cmp.Or(r.Site, &config.Site{})
		s := add(cmp.Or(site.Name, r.FirstHost()), r.Backends()...)
		s.host, s.certificates = cmp.Or(s.host, r.FirstHost()), textlist.Add(s.certificates, site.NamedCertificates()...)
		s.trafficName = cmp.Or(s.trafficName, r.TrafficName())
		s.encrypted = f.TLS != nil && !site.Plain && site.Passthrough == ""
		ofSites[site.Passthrough] = true
	}
	for _, p := range f.Passages {
		if backends := p.Backends(); len(backends) > 0 && !ofSites[backends[0]] {
			add("", backends...)
		}
	}
	if f.Backend != "" {
		add("", f.Backend)
	}
}

// services returns all services with their incidents. A backend that none has stands for itself.
func (l *lister) services(conf *config.Config) []*service {
	c := catalog{byName: map[string]*service{}}
	for _, site := range conf.SiteSummaries() {
		s := c.named(site.Name)
		s.label, s.backends = site.Label, site.Backends
	}
	for _, f := range cmp.Or(conf, &config.Config{}).Frontends {
		c.addFrontend(f)
	}
	used := map[string]bool{}
	for _, s := range c.all {
		for _, name := range s.backends {
			used[name] = true
		}
	}
	for _, b := range l.Backends {
		if !used[b.Name] {
			c.named("backend " + b.Name).backends = []string{b.Name}
		}
	}
	for _, n := range l.Nodes {
		for _, site := range cmp.Or(n.Report, &document.NodeReport{}).Failing {
			f := failure{site, l.findingOf(n.Name, &site), activeNodes(l.Status, site.Frontend)}
			if impactNamed(f.finding.Impact) == fact.NoReserve { // The entry of its sick host stands for it.
				continue
			}
			for _, s := range l.hitBy(&c, &f) {
				s.failures = append(s.failures, f)
			}
		}
	}
	for _, s := range c.all { // A move ends no outage, but the new node knows it better.
		if present := slices.DeleteFunc(slices.Clone(s.failures), failure.isPast); len(present) > 0 {
			s.failures = present
		}
	}
	return c.all
}

// frontendCertificate returns the one that lasts longest of those that could serve the host of s.
func (l *lister) frontendCertificate(s *service) (name []string) {
	var until time.Time
	_, parent, _ := strings.Cut(s.host, ".")
	covers := func(ch document.ChainStatus) bool {
		return slices.Contains(ch.Names, s.host) || slices.Contains(ch.Names, "*."+parent)
	}
	for _, c := range l.Certificates {
		if c.NotAfter.After(until) && slices.ContainsFunc(c.Chains, covers) && slices.Contains(c.UsedBy, s.frontends[0]) {
			name, until = []string{c.Name}, c.NotAfter
		}
	}
	return name
}

// findingOf returns the finding that a node's incident has caused.
func (l *lister) findingOf(node string, site *document.FailingSite) document.Finding {
	for _, f := range l.Findings {
		if f.Node == node && site.Raises(f.Code, f.Subject) {
			l.listed[sourceOf(f)] = true
			return f
		}
	}
	return document.Finding{Code: fact.ClientsFail.Code, Node: node, Impact: fact.ClientsFail.Impact.String()}
}

// removedSites returns those of the sites that are still missing. Their incident outlasts a
// rollback by seconds. It then stays with all of them, because under another name it would be news.
func (c *catalog) removedSites(names []string) []*service {
	var all, missing []*service
	for _, name := range names {
		if c.byName[name] == nil {
			c.named(name).removed = true
		}
		s := c.named(name)
		all = append(all, s)
		if s.removed {
			missing = append(missing, s)
		}
	}
	if missing == nil {
		return all
	}
	return missing
}

// hitBy returns the services of an incident. In that of a frontend, backends identify the sites
// without a host.
func (l *lister) hitBy(c *catalog, f *failure) (hit []*service) {
	if len(f.Removed) > 0 {
		return c.removedSites(f.Removed)
	}
	matching := func(is func(*service) bool) []*service {
		return slices.DeleteFunc(slices.Clone(c.all), func(s *service) bool {
			return f.Frontend != "" && !slices.Contains(s.frontends, f.Frontend) || !is(s)
		})
	}
	if hit = matching(func(s *service) bool { return s.trafficName == f.Where }); len(hit) > 0 {
		return hit[:1]
	}
	if f.Cause == string(outcome.NotAccepted) { // No site is known before the handshake.
		hit = matching(func(*service) bool { return true })
	}
	for _, name := range f.Backends {
		users := matching(func(s *service) bool { return slices.Contains(s.backends, name) })
		if len(users) == 1 || l.isEmpty(name) {
			hit = append(hit, users...)
		}
	}
	if len(hit) == 0 {
		return []*service{c.named(f.Where)}
	}
	return hit
}

// isEmpty reports whether a backend has no usable server.
func (l *lister) isEmpty(backend string) bool { return l.has(fact.BackendDown, backend) }

func (l *lister) has(k *fact.Kind, name string) bool {
	return slices.ContainsFunc(l.findings[object{k.About, name}], func(f document.Finding) bool { return f.Code == k.Code })
}
