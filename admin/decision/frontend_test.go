package decision_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/config"
)

const twoVIPs = `
vip "public" { address = "192.0.2.10/24" }
vip "office" { address = "192.0.2.11/24" }
vip "guests" { address = "192.0.2.12/24" }
site "shop.internal, bücher.internal" {
  vip     = "public"
  servers = "198.51.100.21:80"
}
site "http://plain.test" {
  vip     = "public"
  servers = "198.51.100.21:80"
}
site "http://wiki.test" {
  vip     = "office"
  servers = "198.51.100.22:80"
}
site "http://both.test" {
  vip     = ["public", "office"]
  servers = "198.51.100.23:80"
}
map "tenants" {
  key     = host
  entries = { "tenant.test" = "tenants" }
}
frontend "guests" {
  vip  = "guests"
  http = 80
  route "tenants" { backend = map("tenants") }
}
backend "tenants" { servers = "198.51.100.24:80" }
`

func parseTwoVIPs(t *testing.T, more string) *config.Config {
	t.Helper()
	conf, found := config.Parse("edge.hcl", []byte(twoVIPs+more))
	if conf == nil {
		t.Fatal(found)
	}
	return conf
}

func TestAURLLeadsToTheFrontendThatHasItsHost(t *testing.T) {
	conf := parseTwoVIPs(t, "")
	for _, c := range []struct{ url, frontend, want string }{
		{"http://wiki.test/", "", "sites-office [] wiki.test"},
		{"http://plain.test/", "", "sites-public [] plain.test"},
		{"http://tenant.test/", "", "guests [] tenants"},
		{"http://both.test/", "", "sites-public [sites-office] both.test"},
		{"http://both.test/", "sites-office", "sites-office [] both.test"},
		{"wiki.test/login?next=http://wiki.test/cart", "", "sites-office [] wiki.test"},
		{"https://Bücher.internal/", "", "sites-public [] shop.internal"},
		{"https://plain.test/", "", "sites-public [] plain.test refused"},
		{"http://wiki.test:81/", "sites-office", `frontend "sites-office" does not listen for http on port 81`},
		{"https://192.0.2.11/", "", "no frontend has https on port 443 of 192.0.2.11"},
		{"http://wiki.test/", "nothing", `there is no frontend "nothing"`},
	} {
		r, bad := decision.NewRequest(c.url, "GET", decision.DefaultClient, c.frontend, nil)
		if bad != nil {
			t.Errorf("%s: %v", c.url, bad)
			continue
		}
		d, err := decision.Of(conf, r)
		got := fmt.Sprint(err)
		if err == nil {
			got = strings.TrimSpace(fmt.Sprintln(d.Frontend, d.AlsoAt, d.Backend, d.Handshake))
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.url, got, c.want)
		}
	}
}

// A file whose tests passed with the first frontend on their port must still be loaded.
func TestATestThatPassesOnlyAtAnotherFrontendIsAWarning(t *testing.T) {
	for test, want := range map[string]string{
		`url = "http://wiki.test/"; expect { backend = "wiki.test" }`:                               "[]",
		`url = "http://wiki.test/"; expect { status = 308 }`:                                        "[warning]",
		`url = "http://wiki.test:81/"; frontend = "sites-office"; expect { backend = "wiki.test" }`: "[warning]",
		`url = "http://203.0.113.7/"; headers = { Host = "wiki.test" }; expect { status = 308 }`:    "[warning]",
		`url = "http://wiki.test/"; expect { status = 403 }`:                                        "[error]",
		`url = "http://192.0.2.10/"; headers = { Host = "plain.test" }; expect { status = 404 }`:    "[error]",
		`url = "http://192.0.2.11/"; headers = { Host = "wiki.test" }; expect { status = 308 }`:     "[error]",
	} {
		var got []string
		for _, d := range decision.RunTests(parseTwoVIPs(t, "test \"t\" {\n"+strings.ReplaceAll(test, "; ", "\n")+"\n}\n"), decision.Runtime{}) {
			got = append(got, d.Severity.String())
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", test, got, want)
		}
	}
}
