package dashboard

import (
	"net/url"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
)

// result is an object that the search has found.
type result struct {
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	About string `json:"about,omitempty"`
	Tone  tone   `json:"tone,omitempty"`
	State string `json:"state,omitempty"`
	Link  string `json:"link"`
}

// search finds objects of every kind by name or address. An exact name comes first.
func (c *cluster) search(q query) *page[result] {
	var all []result
	if q.text == "" {
		return pageOf(all, 1, pageSize)
	}
	for _, s := range c.siteRows(c.matchingSites(q)) {
		all = append(all, result{"site", s.DisplayName(), "", s.Tone, string(s.State), link("sites", s.Name)})
	}
	for _, n := range c.Nodes {
		if t, state := nodeState(&n); q.matches(n.Name, n.Address) {
			all = append(all, result{"node", n.Name, n.Address, t, state, link("nodes", n.Name)})
		}
	}
	for _, v := range c.VIPs {
		r := result{"address", v.Name, strings.Join(shorten(v.Addresses), ", "), bad, "no active node", link("nodes")}
		if v.Holder != "" {
			r.Tone, r.State, r.Link = good, "on "+v.Holder, link("nodes", v.Holder)
		}
		if q.matches(v.Name) || q.matches(v.Addresses...) {
			all = append(all, r)
		}
	}
	for _, f := range c.frontendRows(query{text: q.text}) {
		all = append(all, result{"frontend", f.Name, f.Listens, f.Tone, f.State, link("frontends", f.Name)})
	}
	for _, b := range c.backendRows(query{text: q.text, labels: q.labels}) {
		state := map[tone]string{good: "ok", warn: "a server fails", bad: "fails"}[b.Tone]
		all = append(all, result{"backend", b.Name, b.About, b.Tone, state, link("backends", b.Name)})
	}
	for _, s := range c.Certificates {
		if q.matchesCertificate(&s) {
			all = append(all, result{Kind: "certificate", Name: s.Name, About: strings.Join(shorten(hostsOf(&s)), ", "), Link: certificateLink(s.Name)})
		}
	}
	for _, b := range c.Backends {
		for i := range b.Servers {
			if s := &b.Servers[i]; q.matchesServer(s) {
				all = append(all, result{"server", b.Name + "/" + s.Name, s.Address, serverTone(s), string(s.State), link("servers", b.Name, s.Name)})
			}
		}
	}
	rank := func(r result) int {
		if strings.EqualFold(r.Name, q.text) || strings.EqualFold(r.Name[strings.Index(r.Name, "/")+1:], q.text) {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(all, func(a, b result) int { return rank(a) - rank(b) })
	return pageOf(all, q.page, pageSize)
}

func (c *cluster) matchingSites(q query) (sites []document.Site) {
	host := q.text
	if u, err := url.Parse(q.text); err == nil && u.Host != "" {
		host = u.Hostname()
	}
	covers := func(pattern string) bool { return config.HostCovers(pattern, config.AsciiHost(host)) }
	for _, s := range c.config.SiteSummaries() {
		if site, _ := c.site(s.Name); q.matches(s.Name, s.Label) || q.matchesHost(s.Hosts...) || slices.ContainsFunc(s.Hosts, covers) {
			sites = append(sites, site)
		}
	}
	return sites
}
