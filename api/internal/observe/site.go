package observe

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/change"
	"github.com/skeinlb/skein/api/internal/events"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/api/problems"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/state"
)

// GetSite describes one site. The nodes are asked only for its servers. Its state and its problems
// need the whole status, so they are those of the observer's last round.
func (s *Observer) GetSite(w http.ResponseWriter, r *http.Request) error {
	v := s.peers.Renewed(s.opts.Views.Get())
	site, err := status.ScopeOfSite(v, r.PathValue("site"))
	if err != nil {
		return err
	}
	doc := document.SiteDetails{
		AsOf: s.peers.AsOf(), Site: problems.Describe(site.SiteSummary), Hosts: append([]string{}, site.Hosts...),
		Listeners: listenersOf(v.Config, site), Servers: []document.BackendStatus{}, Shown: []document.CertificateStatus{},
		Problems: []document.Problem{}, Runtime: change.RuntimeEntries(v, site, handler.IsViewer(r)),
	}
	if len(site.Backends) > 0 {
		doc.Servers = s.peers.StatusOf(r.Context(), document.Selection{Backends: site.Backends}).Backends
	}
	for _, name := range site.Certificates {
		if c, found := status.FindCertificate(v, name); found {
			doc.Shown = append(doc.Shown, status.Certificate(v, c, time.Now()))
		}
	}
	last := s.lastStatus(r)
	for _, p := range last.Problems {
		if slices.Contains(p.Sites, site.Name) || p.Sites == nil && site.Has(events.SubjectsOfAlarm(p.Code, p.Object)) {
			doc.Problems = append(doc.Problems, p)
		}
	}
	now := document.Status{Backends: doc.Servers, Problems: doc.Problems, Findings: last.Findings, Nodes: last.Nodes, UncertifiedSites: last.UncertifiedSites}
	health := problems.Sites(&now, []document.Site{doc.Site})[0]
	doc.State, doc.Uncertified = string(health.State), health.Uncertified
	if !handler.IsViewer(r) { // A viewer may not read the configuration.
		doc.File, doc.Line = fileOf(v, site.Pos), site.Pos.Line
		for _, route := range site.Routes {
			doc.Routes = append(doc.Routes, document.SiteRoute{
				Name: route.Name, Match: matchWords(route), Action: actionWords(v, route), File: fileOf(v, route.Pos), Line: route.Pos.Line,
			})
		}
	}
	return handler.Answer(w, doc)
}

// fileOf returns "" unless the configuration is a directory. A single file is stored without its name.
func fileOf(v *state.View, at config.Pos) string {
	if config.IsDirectory(v.Revision.Text) {
		return at.File
	}
	return ""
}

func listenersOf(c *config.Config, site *status.SiteScope) (all []string) {
	for _, f := range site.Frontends {
		for _, l := range c.Listeners(f) {
			scheme := "http://"
			if l.TLS {
				scheme = "https://"
			}
			all = append(all, scheme+l.Addr.String())
		}
	}
	return config.Union(all)
}

func matchWords(r *config.Route) string {
	words := slices.Concat(r.Methods, r.Paths)
	if r.When != nil || len(r.Headers)+len(r.Queries)+len(r.Cookies) > 0 {
		words = append(words, "(with conditions)")
	}
	return cmp.Or(strings.Join(words, " "), "all other requests")
}

func actionWords(v *state.View, r *config.Route) string {
	switch {
	case r.Split != nil:
		return "split " + config.DescribeShares(v.SharesOf(r))
	case r.Backend != "":
		return "backend " + r.Backend
	case r.Map != "":
		return "map " + r.Map
	case r.Redirect != nil:
		return "redirect"
	case r.Respond != nil:
		return fmt.Sprint("response ", r.Respond.Status)
	}
	return "no response"
}
