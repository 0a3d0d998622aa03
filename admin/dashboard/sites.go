package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
)

type siteRow struct {
	problems.Site
	Tone        tone   `json:"tone"`
	TrafficName string `json:"traffic_name"`
}

// site finds a site by its stored name.
func (c *cluster) site(name string) (document.Site, bool) {
	i, found := slices.BinarySearchFunc(c.sites(), name, func(s document.Site, name string) int { return strings.Compare(s.Name, name) })
	if !found {
		return document.Site{}, false
	}
	return c.sites()[i], true
}

// siteRows lists the sites with problems first. The page adds their traffic from the history.
func (c *cluster) siteRows(sites []document.Site) (rows []siteRow) {
	for i, site := range problems.Sites(c.Status, sites) {
		row := siteRow{site, bad, cmp.Or(sites[i].TrafficName, site.Host)}
		switch site.State {
		case problems.OK:
			row.Tone = good
		case problems.Degraded:
			row.Tone = warn
		default:
		}
		rows = append(rows, row)
	}
	slices.SortStableFunc(rows, func(a, b siteRow) int { return b.Tone.urgency() - a.Tone.urgency() })
	return rows
}

// siteDetails is the subject of a site's view. Without a row, the name is not that of a site: it
// may be the host of a route, a frontend, or a removed site, which have only traffic.
type siteDetails struct {
	Row      *siteRow `json:"row,omitempty"`
	Counted  bool     `json:"counted"` // The configuration counts traffic under the name.
	Hosts    []string `json:"hosts,omitempty"`
	Backends []string `json:"backends,omitempty"`
}

func (c *cluster) siteView(doc *pageData, q query) {
	summary, found := c.config.SiteNamed(q.name)
	if !found {
		doc.Site = &siteDetails{Counted: c.config.CountsTraffic(q.name)}
		doc.Problems = c.problemsWhere(func(p *document.Problem) bool { return slices.Contains(p.Sites, q.name) })
		return
	}
	site, _ := c.site(summary.Name)
	doc.Site = &siteDetails{&c.siteRows([]document.Site{site})[0], true, shorten(summary.Hosts), site.Backends[:min(len(site.Backends), pageSize)]}
	doc.Problems = c.problemsWhere(func(p *document.Problem) bool {
		return slices.Contains(p.Sites, site.Name) || doc.Site.Row.shows(certificateOf(p))
	})
	var backends []document.BackendStatus
	for _, name := range site.Backends {
		if b := c.backends[name]; b != nil {
			backends = append(backends, *b.status)
		}
	}
	doc.Servers = c.serverPage(backends, query{page: q.page})
}

// certificateOf returns the name of the certificate that a problem is about, or "".
func certificateOf(p *document.Problem) string {
	if kind, _ := fact.Named(p.Code); kind.About != fact.Certificate {
		return ""
	}
	name, _, _ := strings.Cut(p.Object, " ")
	return name
}

// shows reports whether this certificate is the one of the site that expires first.
func (r *siteRow) shows(certificate string) bool {
	return r.Certificate != nil && r.Certificate.Name == certificate
}

// sitesOf returns the sites that lead to a backend.
func (c *cluster) sitesOf(backend string) []document.Site {
	return slices.DeleteFunc(slices.Clone(c.sites()), func(s document.Site) bool { return !slices.Contains(s.Backends, backend) })
}

// sitesByTraffic returns the names of the sites whose traffic is counted under another name.
func (c *cluster) sitesByTraffic() map[string]string {
	names := map[string]string{}
	for _, s := range c.sites() {
		if traffic := cmp.Or(s.TrafficName, s.Host); traffic != s.Name {
			names[traffic] = s.Name
		}
	}
	return names
}

// labels has the displayNames of one revision.
type labels struct {
	Revision string            `json:"revision"`
	ByName   map[string]string `json:"by_name"`
	Sites    map[string]string `json:"sites"` // See sitesByTraffic.
}

// displayNames returns how the page shows backends and routes, for those whose name differs.
func displayNames(conf *config.Config) map[string]string {
	sites, shown := config.SiteLabels{}, map[string]string{}
	add := func(name string) {
		if display := sites.Display(name); display != name {
			shown[name] = display
		}
	}
	for _, f := range conf.Frontends {
		for _, r := range f.Routes {
			if r.Site != nil {
				sites[r.Site.Name] = r.Site.Label
				add(r.Name)
			}
		}
	}
	for _, b := range conf.Backends {
		add(b.Name)
	}
	return shown
}
