package decision_test

import (
	"net/http"
	"net/netip"
	"net/url"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/config"
)

const text = `
list "office" { cidrs = ["203.0.113.0/24"] }
frontend "shop" {
  bind         = "192.0.2.10"
  http         = 80
  https        = 443
  redirect     = "https"
  certificates = "shop"
  route "api" {
    host    = "api.example.com"
    path    = "/v1/*"
    backend = "web"
    rewrite { strip = "/v1" }
  }
  route "canary" {
    header  = { "x-canary" = "1" }
    when    = method == "GET" && in_list(client, "office")
    backend = "web"
  }
  route "old" {
    path     = "/old/*"
    redirect = "https://${host}/new"
  }
  backend = "web"
}
frontend "inside" {
  bind = "192.0.2.11"
  http = 8080
  route "gone" {
    path = "/.env"
    drop = "silent"
  }
  route "late" {
    path = "/wp-login.php"
    respond {
      status = 403
      delay  = "10s"
    }
  }
  route "ready" {
    respond {
      status = 200
      body   = "ready"
    }
  }
}
backend "web" {
  server "s1" { address = "198.51.100.21:80" }
  server "s2" { address = "198.51.100.22:80" }
}
`

// What is said of a request is what the engine does with it.
func TestOf(t *testing.T) {
	conf, found := config.Parse("edge.hcl", []byte(text))
	if conf == nil {
		t.Fatal(found)
	}
	servers := []string{"s1", "s2"}
	api, canary, old := decision.Passed{Route: "api", Line: 9}, decision.Passed{Route: "canary", Line: 15}, decision.Passed{Route: "old", Line: 20}
	lacks := func(p decision.Passed, words ...string) decision.Passed { p.Lacks = words; return p }
	for _, c := range []struct {
		method, url, client string
		want                *decision.Decision
		err                 string
	}{
		{"GET", "https://api.example.com/v1/a?b=c", "", &decision.Decision{Frontend: "shop", Route: "api", Line: 9, Backend: "web", Servers: servers, Asks: "GET /a?b=c at api.example.com"}, ""},
		{"GET", "https://www.example.com/x", "203.0.113.5", &decision.Decision{Frontend: "shop", Route: "canary", Line: 15, Backend: "web", Servers: servers, Asks: "GET /x at www.example.com",
			Passed: []decision.Passed{lacks(api, "host", "path")}}, ""},
		{"POST", "https://api.example.com/x", "203.0.113.5", &decision.Decision{Frontend: "shop", Backend: "web", Servers: servers, Asks: "POST /x at api.example.com",
			Passed: []decision.Passed{lacks(api, "path"), lacks(canary, "when"), lacks(old, "path")}}, ""},
		{"GET", "https://www.example.com/old/x", "", &decision.Decision{Frontend: "shop", Route: "old", Line: 20, Status: 302, Location: "https://www.example.com/new",
			Passed: []decision.Passed{lacks(api, "host", "path"), lacks(canary, "when")}}, ""},
		{"GET", "http://www.example.com/x?y", "", &decision.Decision{Frontend: "shop", Status: 308, Location: "https://www.example.com/x?y"}, ""},
		{"GET", "http://192.0.2.11:8080/", "", &decision.Decision{Frontend: "inside", Route: "ready", Line: 40, Status: 200, Body: "ready", Passed: []decision.Passed{
			{Route: "gone", Line: 29, Lacks: []string{"path"}}, {Route: "late", Line: 33, Lacks: []string{"path"}}}}, ""},
		{"GET", "http://192.0.2.11:8080/.env", "", &decision.Decision{Frontend: "inside", Route: "gone", Line: 29, Drop: "silent"}, ""},
		{"GET", "http://192.0.2.11:8080/wp-login.php", "", &decision.Decision{Frontend: "inside", Route: "late", Line: 33, Status: 403, Delay: "10s", Passed: []decision.Passed{
			{Route: "gone", Line: 29, Lacks: []string{"path"}}}}, ""},
		{"GET", "http://192.0.2.11:8081/", "", nil, "no frontend has http on port 8081 of 192.0.2.11"},
	} {
		u, err := url.Parse(c.url)
		if err != nil {
			t.Fatal(err)
		}
		r := &decision.Request{Method: c.method, URL: u, Header: http.Header{"X-Canary": {"1"}}, Client: netip.MustParseAddr("198.51.100.1")}
		if c.client != "" {
			r.Client = netip.MustParseAddr(c.client)
		}
		got, err := decision.Of(conf, r)
		if c.err != "" {
			if err == nil || err.Error() != c.err {
				t.Errorf("%s: %v, want %s", c.url, err, c.err)
			}
			continue
		}
		if d := cmp.Diff(c.want, got); err != nil || d != "" {
			t.Errorf("%s %s: %v (-want +got)\n%s", c.method, c.url, err, d)
		}
	}
}

const guarded = `
list "banned" { cidrs = ["203.0.113.0/24"] }
list "proxies" { cidrs = ["198.51.100.9"] }
list "office" {}
map "tenants" {
  key     = sni
  entries = { "t.example.com" = "vault" }
}
frontend "one" {
  bind         = "192.0.2.10"
  http         = 8080
  https        = 8443
  redirect     = "https"
  certificates = "shop"
  deny         = "banned"
  trusted      = "proxies"
  route "vault" {
    sni     = "*.vault.example.com"
    backend = "vault"
  }
  route "tenants" {
    sni     = "*.example.com"
    backend = map("tenants")
  }
  route "default" {
    path    = "/d"
    backend = "web"
  }
  route "office" {
    when    = in_list(client, "office")
    backend = "web"
  }
  route "host" {
    host    = "a.example.com"
    backend = "web"
  }
  route "key" {
    path   = "/key"
    when   = header["x-key"] != secret("key")
    respond { status = 403 }
  }
  backend = "web"
}
frontend "two" {
  bind    = "192.0.2.11"
  http    = 81
  backend = "web"
}
frontend "rest" {
  bind    = "::"
  http    = 81
  backend = "web"
}
backend "web" {
  server "s1" { address = "198.51.100.21:80" }
}
backend "vault" {
  server "v1" { address = "198.51.100.31:443" }
}
`

// The engine decides some things before it routes a request, and by more than the file.
func TestWhatComesBeforeTheRoutes(t *testing.T) {
	banned := &decision.Refusal{Deny: "banned", Words: `the client is in list "banned", which is denied`}
	conf, found := config.Parse("edge.hcl", []byte(guarded))
	if conf == nil {
		t.Fatal(found)
	}
	lists := map[string][]config.ListEntry{
		"office": {{Prefix: netip.MustParsePrefix("192.0.2.128/25"), In: true}},
		"banned": {{Prefix: netip.MustParsePrefix("192.0.2.66/32"), In: true}},
	}
	const anybody, proxy = "198.51.100.1", "198.51.100.9"
	for _, c := range []struct {
		url, client string
		header      http.Header
		want        decision.Decision
	}{
		{"https://x:8443/", "203.0.113.7", nil, decision.Decision{Frontend: "one", Denied: true, Drop: "reset", RefusedBy: banned}},
		{"https://x:8443/", "192.0.2.66", nil, decision.Decision{Frontend: "one", Denied: true, Drop: "reset", RefusedBy: banned}},
		{"https://x:8443/", "192.0.2.200", nil, decision.Decision{Frontend: "one", Route: "office", Backend: "web"}},
		{"https://x:8443/", proxy, http.Header{"X-Forwarded-For": {"192.0.2.200"}}, decision.Decision{Frontend: "one", Route: "office", Backend: "web"}},
		{"https://x:8443/d", anybody, nil, decision.Decision{Frontend: "one", Route: "default", Backend: "web"}},
		{"https://192.0.2.10:8443/", anybody, http.Header{"Host": {"a.example.com"}}, decision.Decision{Frontend: "one", Route: "host", Backend: "web"}},
		{"https://a.vault.example.com:8443/", anybody, nil, decision.Decision{Frontend: "one", Route: "vault", Backend: "vault", Passthrough: true}},
		{"https://t.example.com:8443/", anybody, nil, decision.Decision{Frontend: "one", Route: "tenants", Backend: "vault", Passthrough: true}},
		{"https://x:8443/key", anybody, nil, decision.Decision{Frontend: "one", Route: "key", Status: 403, Unknown: []string{"key"}}},
		{"https://x:8443/", anybody, nil, decision.Decision{Frontend: "one", Backend: "web"}},
		{"http://x:8080/a?b", anybody, nil, decision.Decision{Frontend: "one", Status: 308, Location: "https://x:8443/a?b"}},
		{"http://x:8080/.well-known/acme-challenge/a", anybody, nil, decision.Decision{Frontend: "one", Backend: "web"}},
		{"http://x:8080/d", proxy, http.Header{"X-Forwarded-Proto": {"https"}}, decision.Decision{Frontend: "one", Route: "default", Backend: "web"}},
		{"http://[2001:db8::1]:81/", anybody, nil, decision.Decision{Frontend: "rest", Backend: "web"}},
	} {
		u, err := url.Parse(c.url)
		if err != nil {
			t.Fatal(err)
		}
		got, err := decision.Of(conf, &decision.Request{Method: "GET", URL: u, Header: c.header, Client: netip.MustParseAddr(c.client), Runtime: decision.Runtime{Lists: lists}})
		if d := cmp.Diff(&c.want, got, cmpopts.IgnoreFields(decision.Decision{}, "Passed", "Line", "Servers", "Asks", "Map", "Entry")); err != nil || d != "" {
			t.Errorf("%s from %s, %v: %v (-want +got)\n%s", c.url, c.client, c.header, err, d)
		}
	}
}
