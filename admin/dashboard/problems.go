package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/fact"
)

// problem is an entry in the list of problems.
type problem struct {
	Tone    tone   `json:"tone"`
	Subject string `json:"subject"`
	What    string `json:"what"`
	Title   string `json:"title"`           // one short line
	Cause   string `json:"cause,omitempty"` // the rest of What
	Hint    string `json:"hint,omitempty"`
	Link    string `json:"link,omitempty"` // to the view of what it is about

	Related []reference `json:"related,omitempty"`
}

// reference leads to a site, a server or an incident.
type reference struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	Link string `json:"link"`
}

// banner is at the top of every view.
type banner struct {
	AsOf         document.AsOf          `json:"as_of"`
	Verdict      document.Verdict       `json:"verdict"`
	Reason       string                 `json:"reason,omitempty"`
	Failover     string                 `json:"failover,omitempty"` // what would happen if a holder died now
	Link         string                 `json:"link"`
	Related      []reference            `json:"related,omitempty"` // of the worst problem
	Problems     int                    `json:"problems"`
	Cluster      document.ClusterStatus `json:"cluster"`
	Revision     document.Revision      `json:"revision"`
	Confirmation *document.Confirmation `json:"confirmation,omitempty"`
	Version      string                 `json:"version"` // of the node that answers
	Pages        map[string]string      `json:"pages"`   // of the other nodes
}

func (c *cluster) banner() banner {
	b := banner{
		AsOf: c.AsOf, Verdict: c.Verdict, Link: link("problems"), Problems: len(c.Problems),
		Cluster: c.Cluster, Revision: c.Revision, Confirmation: c.Confirmation, Pages: map[string]string{},
	}
	b.Revision.Message = ""
	b.Failover = c.FailoverWords()
	if len(c.Problems) > 0 {
		worst := c.problemRow(c.Problems[0])
		b.Reason, b.Link, b.Related = problems.Headline(c.Problems), cmp.Or(worst.Link, b.Link), worst.Related
	}
	for _, n := range c.Nodes {
		switch {
		case n.Report == nil:
		case n.Name == c.AsOf.Node:
			b.Version = n.Report.Version
		case strings.HasPrefix(n.Report.Page, "https://"):
			b.Pages[n.Name] = n.Report.Page
		}
	}
	return b
}

func (c *cluster) problemPage(all []document.Problem, number, size int) *page[problem] {
	return convert(pageOf(all, number, size), c.problemRow)
}

// problemsWhere returns the first problems of one object.
func (c *cluster) problemsWhere(concerns func(*document.Problem) bool) *page[problem] {
	return c.problemPage(slices.DeleteFunc(slices.Clone(c.Problems), func(p document.Problem) bool { return !concerns(&p) }), 1, few)
}

func (c *cluster) problemRow(p document.Problem) problem {
	p.Effect = problems.EffectInUTC(c.Status, &p) // The page converts such times to the browser's zone.
	row := problem{
		Tone: warn, Subject: problems.DisplaySubject(&p), What: p.Text(), Hint: p.Hint,
		Link: linkTo(p.Code, p.Object, p.Node), Related: c.related(&p),
	}
	row.Title, row.Cause = strings.TrimSuffix(row.Subject+": "+p.Effect, ": "), p.Cause
	if problems.Impact(&p) > fact.NoReserve {
		row.Tone = bad
	}
	return row
}

// related returns the first sites, servers and incidents of a problem.
func (c *cluster) related(p *document.Problem) (all []reference) {
	var backends []string
	sites := p.Sites
	if certificate := certificateOf(p); certificate != "" && sites == nil { // It does not fail them yet.
		for _, row := range c.siteRows(c.sites()) {
			if row.shows(certificate) {
				sites = append(sites, row.Name)
			}
		}
	}
	for _, name := range sites[:min(len(sites), preview)] {
		if site, found := c.site(name); found {
			all = append(all, reference{"site", cmp.Or(site.Label, name), link("sites", name)})
			backends = append(backends, site.Backends...)
		}
	}
	for _, address := range p.Servers[:min(len(p.Servers), preview)] {
		if s := c.serverAt(address, backends); s != nil {
			all = append(all, reference{"server", address, link("servers", s.Backend, s.Name)})
		}
	}
	for _, id := range p.Incidents[:min(len(p.Incidents), preview)] {
		all = append(all, reference{"incident", id, link("incidents", id)})
	}
	return all
}

// serverAt finds a server by its address in some backends, or in all if none is given.
func (c *cluster) serverAt(address string, backends []string) *document.ServerStatus {
	for _, b := range c.Backends {
		if backends != nil && !slices.Contains(backends, b.Name) {
			continue
		}
		for i := range b.Servers {
			if b.Servers[i].Address == address {
				return &b.Servers[i]
			}
		}
	}
	return nil
}

// linkTo returns the view of the object that an alarm or a reason is about, or "".
func linkTo(code, subject, node string) string {
	if code == "clients_fail" {
		return link("incidents")
	}
	rule, _ := fact.Named(code)
	name, _, _ := strings.Cut(subject, " ")
	backend, server, _ := strings.Cut(name, "/")
	switch {
	case name == "":
	case rule.About == fact.Server:
		return link("servers", backend, server)
	case rule.About == fact.Backend:
		return link("backends", backend)
	case rule.About == fact.Frontend:
		return link("frontends", name)
	case rule.About == fact.Certificate:
		return certificateLink(name)
	case rule.About == fact.Node:
		return link("nodes", name)
	case rule.About == fact.VIP && node == "":
		return link("nodes")
	}
	if node != "" {
		return link("nodes", node)
	}
	return ""
}
