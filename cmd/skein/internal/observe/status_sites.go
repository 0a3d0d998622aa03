package observe

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/cmd/skein/internal/draw"
	"github.com/skeinlb/skein/cmd/skein/internal/session"
	"github.com/skeinlb/skein/cmd/skein/internal/term"
)

// sitePage is the status of a cluster with sites, as a terminal shows it. A site stands for its
// backends and certificates, and a server that several of them share is reported once.
type sitePage struct {
	c      *Commands
	status *document.Status
	sites  []document.Site

	users     map[string][]string // These are the sites of each backend.
	certified map[string]bool     // Sites have these certificates.
}

// newSitePage returns nil if the output is no terminal, or if the agent reports no sites.
func newSitePage(ctx context.Context, c *Commands, s *document.Status) *sitePage {
	if !c.OutTTY {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, session.ChangeTimeout)
	defer cancel()
	l, err := c.Agent().Sites(ctx)
	if err != nil || len(l.Sites) == 0 {
		return nil
	}
	p := &sitePage{
		c: c, status: s, sites: l.Sites,
		users: map[string][]string{}, certified: map[string]bool{},
	}
	for _, site := range l.Sites {
		for _, name := range site.Backends {
			p.users[name] = append(p.users[name], cmp.Or(site.Label, site.Name))
		}
		for _, name := range site.Certificates {
			p.certified[name] = true
		}
	}
	return p
}

// rest returns the status without what the tables of p show.
func (p *sitePage) rest() *document.Status {
	s := *p.status
	s.Certificates = slices.DeleteFunc(slices.Clone(s.Certificates), func(cs document.CertificateStatus) bool { return p.certified[cs.Name] })
	s.Backends = slices.DeleteFunc(slices.Clone(s.Backends), func(b document.BackendStatus) bool {
		return p.users[b.Name] != nil && len(b.CircuitOpen)+len(b.Panic) == 0
	})
	return &s
}

func (p *sitePage) siteTable() *term.Table {
	t := term.NewTable("SITE", "STATE", "SERVERS", "CERTIFICATE")
	for _, site := range problems.Sites(p.status, p.sites) {
		state, servers, certificate := draw.HealthCells(site)
		t.Row(site.DisplayName(), state, servers, certificate)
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
			if p.users[b.Name] == nil || !s.IsNotable() {
				continue
			}
			key := trouble{s.Address, s.State, draw.WhyDown(&s)}
			if first[key] == nil {
				first[key], order = &s, append(order, key)
			}
			sites[key] = append(sites[key], p.users[b.Name]...)
		}
	}
	t := term.NewTable("SERVER", "OF")
	for _, key := range order {
		slices.Sort(sites[key])
		t.Row(term.Clean(key.address), draw.Few(slices.Compact(sites[key]), 3))
		s := first[key]
		tn, words := p.c.draw.ServerWords(s)
		t.Note(tn, strings.TrimPrefix(words, s.Name+" "))
		if s.State == document.ServerDisabled || s.State == document.ServerDrain && s.Draining == "" {
			name := session.ServerName(*s)
			if session.IsServerAddress(s.Address) {
				name = s.Address
			}
			t.Note(term.Plain, term.Clean("-> `skein server enable "+name+"` puts it back into service"))
		}
	}
	return t
}
