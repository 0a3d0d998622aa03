package problems

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
)

func TestASiteHasTheStateOfItsEntryAndItsEarliestCertificate(t *testing.T) {
	site := document.Site{Name: "shop", Host: "shop.test", Backends: []string{"app", "api"}, Certificates: []string{"late", "early"}}
	down := func(site string) func(*document.Status) {
		return func(s *document.Status) {
			s.Problems = []document.Problem{{Subject: site, Sites: []string{site}, Code: "backend_down", Total: true}}
		}
	}
	for i, c := range []struct {
		want  State
		fault func(*document.Status)
	}{
		{OK, down("other")},
		{Down, down("shop")},
		{Degraded, func(s *document.Status) { s.Backends[1].Servers[0].State = document.ServerDown }},
	} {
		s := &document.Status{Certificates: []document.CertificateStatus{
			{Name: "late", NotAfter: time.Unix(2, 0)}, {Name: "early", NotAfter: time.Unix(1, 0)},
		}}
		for _, name := range site.Backends {
			servers := []document.ServerStatus{{Address: "192.0.2.1:80", State: document.ServerUp}}
			s.Backends = append(s.Backends, document.BackendStatus{Name: name, Servers: servers})
		}
		c.fault(s)
		if got := Sites(s, []document.Site{site})[0]; got.State != c.want || got.Servers != 1 || got.Certificate.Name != "early" {
			t.Errorf("case %d: got %+v, want %s", i, got, c.want)
		}
	}
}

func TestASiteIsShownAsItIsWritten(t *testing.T) {
	for _, want := range []struct{ label, name, shown string }{
		{":8080", "wildcard_-8080", ":8080"},
		{"http://*", "wildcard_", "http://*"},
		{"*.shop.test, shop.test", "wildcard_.shop.test", "*.shop.test"},
		{"http://localhost:8080", "localhost-8080", "http://localhost:8080"},
		{"http://shop.test/", "shop.test", "shop.test"},
	} {
		c, found := config.Parse("edge.hcl", fmt.Appendf(nil, `site %q { servers = "192.0.2.1:80" }`, want.label))
		if c == nil {
			t.Fatal(found)
		}
		s := newScene(c)
		s.stop("192.0.2.1:80")
		s.Problems = List(&s.Status, c)
		p, site := &s.Problems[0], Sites(&s.Status, Configured(c))[0]
		if p.Subject != want.name || p.Sites[0] != want.name || site.Name != want.name || site.State != Down {
			t.Errorf("%s: got %+v and %+v, want the name %s in both", want.label, p, site, want.name)
		}
		for place, got := range map[string]string{
			"headline": strings.TrimSuffix(Headline(s.Problems), " is failing"),
			"subject":  DisplaySubject(p),
			"table":    site.DisplayName(),
			"removal":  c.DisplayNames(config.RemovedSites(c, nil))[0],
		} {
			if got != want.shown {
				t.Errorf("%s: the %s has %q, want %q", want.label, place, got, want.shown)
			}
		}
	}
}
