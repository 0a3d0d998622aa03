package problems

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/fact"
)

// State is the health of a site in a word.
type State string

// The states, from the best to the worst.
const (
	OK         State = "ok"
	Degraded   State = "degraded"    // A server or the certificate is not usable.
	Failing    State = "failing"     // Its clients fail.
	PartlyDown State = "partly down" // One of its backends has no usable server.
	Down       State = "down"        // None of its backends has one, or the cluster serves nothing.
)

// Site is the health of one site. Its JSON is the output of `skein site list`.
type Site struct {
	Name        string       `json:"name"`
	Host        string       `json:"host,omitempty"` // Its traffic is counted under this name.
	State       State        `json:"state"`
	Servers     int          `json:"servers"` // Each address counts once.
	Usable      int          `json:"usable"`
	Certificate *Certificate `json:"certificate,omitempty"` // the one that expires first
}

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
		all = append(all, document.Site{
			Name: site.Name, Host: cmp.Or(site.Hosts...),
			Backends: append([]string{}, site.Backends...), Certificates: append([]string{}, site.Certificates...),
		})
	}
	return all
}

// index has the parts of a status by name.
type index struct {
	servers      map[string][]document.ServerStatus
	certificates map[string]*Certificate
	empty        map[string]bool // backends
	failing      map[string]bool // hosts
	unserved     bool            // No node has a VIP.
}

// Sites returns the health of the sites, in their order.
func Sites(s *document.Status, sites []document.Site) []Site {
	x := index{
		servers: map[string][]document.ServerStatus{}, certificates: map[string]*Certificate{},
		empty: map[string]bool{}, failing: map[string]bool{},
	}
	x.unserved = len(s.VIPs) > 0 && s.Verdict == document.Down &&
		!slices.ContainsFunc(s.VIPs, func(v document.VIPStatus) bool { return v.Holder != "" })
	for _, b := range s.Backends {
		x.servers[b.Name] = b.Servers
	}
	for _, c := range s.Certificates {
		x.certificates[c.Name] = &Certificate{c.Name, c.NotAfter, c.DaysLeft}
	}
	for _, f := range s.Findings {
		if f.Code == fact.BackendDown.Code {
			x.empty[f.Subject] = true
		} else if _, host, ok := strings.Cut(f.Subject, " "); ok && f.Code == fact.ClientsFail.Code {
			x.failing[host] = true
		}
	}
	all := make([]Site, len(sites))
	for i, site := range sites {
		all[i] = x.health(site)
	}
	return all
}

func (x *index) health(site document.Site) Site {
	h := Site{Name: site.Name, Host: site.Host, State: OK}
	h.Usable, h.Servers = x.countServers(site)
	for _, name := range site.Certificates {
		if c := x.certificates[name]; c != nil && (h.Certificate == nil || c.NotAfter.Before(h.Certificate.NotAfter)) {
			h.Certificate = c
		}
	}
	empty := len(slices.DeleteFunc(slices.Clone(site.Backends), func(b string) bool { return !x.empty[b] }))
	switch c := h.Certificate; {
	case x.unserved, empty > 0 && empty == len(site.Backends):
		h.State = Down
	case empty > 0:
		h.State = PartlyDown
	case x.failing[site.Host]:
		h.State = Failing
	case h.Usable < h.Servers, c != nil && (c.NotAfter.IsZero() || c.DaysLeft < 0):
		h.State = Degraded
	}
	return h
}

// countServers counts each address once. It is usable if it is so in all backends of the site.
func (x *index) countServers(site document.Site) (usable, all int) {
	seen, unusable := map[string]bool{}, map[string]bool{}
	for _, name := range site.Backends {
		for _, s := range x.servers[name] {
			seen[s.Address] = true
			if s.State != document.ServerUp && s.State != document.ServerUnchecked {
				unusable[s.Address] = true
			}
		}
	}
	return len(seen) - len(unusable), len(seen)
}
