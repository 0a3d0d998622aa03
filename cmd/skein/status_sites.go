package main

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
	"github.com/skeinlb/skein/internal/admin/sitehealth"
	"github.com/skeinlb/skein/internal/fact"
)

// sitePage is the status of a cluster with sites, as a terminal shows it. A site stands for its
// backends and certificates, and a server that several of them share is reported once.
type sitePage struct {
	c      *cli
	status *document.Status
	sites  []document.Site

	backends  map[string]*document.BackendStatus
	users     map[string][]string // These are the sites of each backend.
	certified map[string]bool     // Sites have these certificates.
	empty     map[string]bool     // These backends of sites have no usable server.
}

// newSitePage returns nil if the output is no terminal, or if the agent reports no sites.
func newSitePage(ctx context.Context, c *cli, s *document.Status) *sitePage {
	if !c.OutTTY {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	l, err := c.node().Sites(ctx)
	if err != nil || len(l.Sites) == 0 {
		return nil
	}
	p := &sitePage{
		c: c, status: s, sites: l.Sites, backends: map[string]*document.BackendStatus{},
		users: map[string][]string{}, certified: map[string]bool{}, empty: map[string]bool{},
	}
	for i, b := range s.Backends {
		p.backends[b.Name] = &s.Backends[i]
	}
	for _, site := range l.Sites {
		for _, name := range site.Backends {
			p.users[name] = append(p.users[name], site.Name)
		}
		for _, name := range site.Certificates {
			p.certified[name] = true
		}
	}
	for _, f := range s.Findings {
		if f.Code == fact.BackendDown.Code && p.users[f.Subject] != nil {
			p.empty[f.Subject] = true
		}
	}
	return p
}

// rest returns the status without what the tables of p show.
func (p *sitePage) rest() *document.Status {
	s := *p.status
	var without []string
	explained := map[string]bool{} // The failures of these hosts have their cause in the tables.
	for _, site := range p.sites {
		if slices.ContainsFunc(site.Backends, func(b string) bool { return p.empty[b] }) {
			without, explained[site.Host] = append(without, site.Name), site.Host != ""
		}
	}
	shown := func(code, subject string) bool {
		return code == fact.BackendDown.Code && p.empty[subject] || explained[sitehealth.FailingHost(code, subject)]
	}
	s.Reasons = nil
	for _, f := range s.Findings {
		if !shown(f.Code, f.Subject) {
			if reason := p.reason(f.Code, f.Subject, f.What); reason != "" && !slices.Contains(s.Reasons, reason) {
				s.Reasons = append(s.Reasons, reason)
			}
		} else if without != nil {
			s.Reasons, without = append(s.Reasons, "requests for "+few(without, 3)+" find no usable server"), nil
		}
	}
	s.Alarms = slices.DeleteFunc(slices.Clone(s.Alarms), func(a document.Alarm) bool { return shown(a.Code, a.Subject) })
	s.Certificates = slices.DeleteFunc(slices.Clone(s.Certificates), func(cs document.CertificateStatus) bool { return p.certified[cs.Name] })
	s.Backends = slices.DeleteFunc(slices.Clone(s.Backends), func(b document.BackendStatus) bool {
		return p.users[b.Name] != nil && len(b.CircuitOpen)+len(b.Panic) == 0
	})
	return &s
}

// reason returns the words of a finding. They name a site's server by its address, so they are the
// same in all its backends.
func (p *sitePage) reason(code, subject, what string) string {
	if code == fact.ServerDown.Code && subject == "" {
		return "" // It counts further servers once for each backend, and the tables have them all.
	}
	backend, server, _ := strings.Cut(subject, "/")
	if b := p.backends[backend]; b != nil && p.users[backend] != nil {
		if i := slices.IndexFunc(b.Servers, func(s document.ServerStatus) bool { return s.Name == server }); i >= 0 {
			return strings.Replace(what, subject, cmp.Or(b.Servers[i].Address, server), 1)
		}
	}
	return what
}

func (p *sitePage) siteTable() *term.Table {
	t := term.NewTable("SITE", "STATE", "SERVERS", "CERTIFICATE")
	for _, site := range sitehealth.Of(p.status, p.sites) {
		state, servers, certificate := healthCells(site)
		t.Row(site.Name, state, servers, certificate)
	}
	return t
}

// serverTable lists the servers of sites that are not simply up.
func (p *sitePage) serverTable() *term.Table {
	type trouble struct {
		address string
		state   document.ServerState
		why     string
	}
	var order []trouble
	first, sites := map[trouble]*document.ServerStatus{}, map[trouble][]string{}
	for _, b := range p.status.Backends {
		for _, s := range b.Servers {
			if p.users[b.Name] == nil || !p.c.isNotable(&s) {
				continue
			}
			key := trouble{s.Address, s.State, whyDown(&s)}
			if first[key] == nil {
				first[key], order = &s, append(order, key)
			}
			sites[key] = append(sites[key], p.users[b.Name]...)
		}
	}
	t := term.NewTable("SERVER", "OF")
	for _, key := range order {
		slices.Sort(sites[key])
		t.Row(term.Clean(key.address), few(slices.Compact(sites[key]), 3))
		s := first[key]
		tn, words := p.c.serverWords(s)
		t.Note(tn, strings.TrimPrefix(words, s.Name+" "))
		if s.State == document.ServerDisabled || s.State == document.ServerDrain && s.Draining == "" {
			name := serverName(*s)
			if isServerAddress(s.Address) {
				name = s.Address
			}
			t.Note(term.Plain, term.Clean("-> `skein server enable "+name+"` puts it back into service"))
		}
	}
	return t
}
