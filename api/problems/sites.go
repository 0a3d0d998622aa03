package problems

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
)

// State is the health of a site in a word.
type State string

// The states, from the best to the worst.
const (
	OK         State = "ok"
	Degraded   State = "degraded"    // It is served, but lacks a server or has a lesser problem.
	Failing    State = "failing"     // Its clients fail.
	PartlyDown State = "partly down" // One of its backends has no usable server.
	Down       State = "down"        // None of its backends has one, or its VIP has no active node.
)

// Site is the health of one site. Its JSON is the output of `skein site list`.
type Site struct {
	Name        string       `json:"name"`
	Label       string       `json:"label,omitempty"` // See config.Site.Label.
	Host        string       `json:"host,omitempty"`  // the first one
	State       State        `json:"state"`
	Servers     int          `json:"servers"` // Each address counts once.
	Usable      int          `json:"usable"`
	Certificate *Certificate `json:"certificate,omitempty"` // the one that expires first
	Uncertified bool         `json:"uncertified,omitempty"` // No certificate fits one of its hosts.
}

// DisplayName returns the site as its owner has written it.
func (s Site) DisplayName() string { return cmp.Or(s.Label, s.Name) }

// Certificate is the expiry of a certificate. NotAfter is zero until it is issued.
type Certificate struct {
	Name     string    `json:"name"`
	NotAfter time.Time `json:"not_after,omitzero"`
	DaysLeft int       `json:"days_left"`
}

// Configured returns the sites of a configuration, which may be nil.
func Configured(c *config.Config) []document.Site {
	all := []document.Site{}
	for _, site := range c.SiteSummaries() {
		all = append(all, Describe(site))
	}
	return all
}

// Describe returns the document of one site.
func Describe(site config.SiteSummary) document.Site {
	doc := document.Site{
		Name: site.Name, Label: site.Label, Host: cmp.Or(site.Hosts...), SharesCertificates: site.SharesCertificates,
		Backends: append([]string{}, site.Backends...), Certificates: append([]string{}, site.Certificates...),
	}
	if site.TrafficName != doc.Host {
		doc.TrafficName = site.TrafficName
	}
	return doc
}

// sharedCertificates returns, by host or wildcard, the certificate in use that lasts longest.
func sharedCertificates(s *document.Status) map[string]*Certificate {
	byHost := map[string]*Certificate{}
	for _, c := range s.Certificates {
		for _, host := range c.Names() {
			if host = strings.ToLower(host); len(c.UsedBy) > 0 && (byHost[host] == nil || c.NotAfter.After(byHost[host].NotAfter)) {
				byHost[host] = &Certificate{c.Name, c.NotAfter, c.DaysLeft}
			}
		}
	}
	return byHost
}

// Sites returns the health of the sites, in their order. Their states follow from the list.
func Sites(s *document.Status, sites []document.Site) []Site {
	l, certificates, entries := newLister(s), map[string]*Certificate{}, map[string]document.Problem{}
	for _, c := range s.Certificates {
		certificates[c.Name] = &Certificate{c.Name, c.NotAfter, c.DaysLeft}
	}
	for _, p := range s.Problems {
		for _, name := range p.Sites {
			entries[name] = p
		}
	}
	all, shared := make([]Site, len(sites)), sync.OnceValue(func() map[string]*Certificate { return sharedCertificates(s) })
	for i, site := range sites {
		h := &all[i]
		h.Name, h.Label, h.Host = site.Name, site.Label, site.Host
		var lacksServer bool
		h.Usable, h.Servers, lacksServer = l.countServers(site)
		for _, name := range site.Certificates {
			if c := certificates[name]; c != nil && (h.Certificate == nil || c.NotAfter.Before(h.Certificate.NotAfter)) {
				h.Certificate = c
			}
		}
		if _, parent, _ := strings.Cut(site.Host, "."); h.Certificate == nil && site.SharesCertificates {
			h.Certificate = cmp.Or(shared()[site.Host], shared()["*."+parent])
		}
		_, h.Uncertified = slices.BinarySearch(s.UncertifiedSites, site.Name)
		p := entries[site.Name]
		h.State = stateOf(&p, lacksServer)
	}
	return all
}

// stateOf returns the state of a site with the problem p, which may be zero.
func stateOf(p *document.Problem, lacksServer bool) State {
	kind, _ := fact.Named(p.Code)
	switch {
	case p.Total && (kind == fact.BackendDown || kind.About == fact.VIP):
		return Down
	case kind == fact.BackendDown:
		return PartlyDown
	case isFailingSite(p) && (p.Incidents != nil || kind.Severity == fact.Critical):
		return Failing
	case Impact(p) > fact.Advice, lacksServer:
		return Degraded
	}
	return OK
}

// countServers counts each address once. It is usable if it is so in all backends of the site.
// A healthy server with the weight 0 is not usable, but the site does not lack it. The servers of
// ACME challenges are left out, because they are usually down.
func (l *lister) countServers(site document.Site) (usable, all int, lacksOne bool) {
	seen, unusable := map[string]bool{}, map[string]bool{}
	for _, name := range site.Backends {
		b := l.backends[name]
		if b == nil || b.ForChallenges {
			continue
		}
		for _, s := range b.Servers {
			seen[s.Address] = true
			onlyForSick := s.State == document.ServerPartly && l.serverCause(b, &s).text == ""
			if s.State != document.ServerUp && s.State != document.ServerUnchecked && !onlyForSick {
				unusable[s.Address], lacksOne = true, true
			} else if s.Weight == 0 {
				unusable[s.Address] = true
			}
		}
	}
	return len(seen) - len(unusable), len(seen), lacksOne
}
