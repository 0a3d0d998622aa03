package decision_test

import (
	"testing"

	"github.com/skeinlb/skein/admin/decision"
)

// healthyServers is a cluster that reports this many healthy servers in every backend.
type healthyServers int

func (n healthyServers) ServersOf(_, _ string) (healthy int, serves, known bool) {
	return int(n), n > 0, true
}

func (healthyServers) CertificateNames(string) (names []string, known bool) { return nil, false }

func TestHasServersCountsWhatTheClusterReports(t *testing.T) {
	conf := parseTwoVIPs(t, `
frontend "monitor" {
  vip  = "guests"
  http = 8080
  route "up" {
    when = has_servers("tenants", 1)
    respond { status = 204 }
  }
  route "down" {
    respond { status = 503 }
  }
}`)
	r, bad := decision.NewRequest("http://x:8080/", "GET", decision.DefaultClient, "", nil)
	if bad != nil {
		t.Fatal(bad)
	}
	for healthy, want := range []string{"down", "up"} {
		r.Cluster = healthyServers(healthy)
		d, err := decision.Of(conf, r)
		if err != nil {
			t.Fatal(err)
		}
		if d.Route != want || len(d.Health) != 1 || d.Health[0].Backend != "tenants" {
			t.Errorf("%d healthy: got route %q by %+v, want %q by tenants", healthy, d.Route, d.Health, want)
		}
	}
}
