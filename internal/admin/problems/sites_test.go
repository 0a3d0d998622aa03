package problems

import (
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

func TestSitesHaveAStateWithAnAgentThatSendsNoList(t *testing.T) {
	site := document.Site{Name: "shop", Host: "shop.test", Backends: []string{"app", "api"}, Certificates: []string{"late", "early"}}
	finding := func(code string, subjects ...string) func(*document.Status) {
		return func(s *document.Status) {
			for _, subject := range subjects {
				s.Findings = append(s.Findings, document.Finding{Code: code, Subject: subject})
			}
		}
	}
	for i, c := range []struct {
		want  State
		fault func(*document.Status)
	}{
		{OK, finding("backend_down", "other")},
		{Down, finding("backend_down", "api", "app")},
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
