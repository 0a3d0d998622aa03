package parse_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/config/internal/audit"
)

func siteOf(lines string) string { return `site "a.test" {; servers = "127.0.0.1:1";` + lines + ";};" }

func TestFindingsForRulesAndShortForms(t *testing.T) {
	users := func(list, name string) string {
		return fmt.Sprintf(`userlist %q { users = { %s = "$2y$05$%s" } };`, list, name, strings.Repeat("a", 53))
	}
	many := func(zone string) (text string) {
		for i := range audit.WeeklyPerDomain + 1 {
			text += fmt.Sprintf(`site "s%d.%s" { servers = "127.0.0.1:1" };`, i, zone)
		}
		return text
	}
	const office, api = `{ allow = "198.51.100.0/24" };`, `route "/api/*" { servers = "127.0.0.1:2" };`
	const twoLogins = `auth = "a"; rule "/x/*" { auth = "b" }`
	for _, c := range []struct{ text, want string }{
		{siteOf(`rule "/api/admin/*" ` + office + api), ""},
		{siteOf(`route "/api/admin/*" ` + office + api), `write rule "/api/admin/*"`},
		{siteOf(`rule "/admin/" ` + office), `write "/admin/*"`},
		{siteOf(`route "/admin/" ` + office), "protects only /admin/ itself"},
		{siteOf(`rule "/a" { auth = "none" }`), "cannot disable authentication"},
		{siteOf(`rule "/a" { servers = "127.0.0.1:2" }`), "write it in a route"},
		{siteOf(`rule "*.pdf" { log = false }`), "neither a path nor a name"},
		{siteOf(`rule "/a" {}`), "has no effect"},
		{siteOf(`rule { log = false }`), "needs one name"},
		{siteOf(`rule "/a" {; when = 1; allow = "1.2"; }`), "1.2"},
		{`rule "all" { log = false }`, "there is no site"},
		{users("a", "ann") + users("b", "ben") + siteOf(twoLogins), `no client can get "/x/x`},
		{users("a", "ann") + users("b", "ann") + siteOf(twoLogins), ""},
		{siteOf(`rule "/a/*" `+office) + `site "b.test" { servers = "127.0.0.1:1" }`, "without its address rule"},
		{siteOf(`route "/a/*" {; timeouts { response = "5m" }; }`), `rule "/a/*" { timeouts`},
		{`site "*.internal" { servers = "127.0.0.1:1" }`, `as in "*.apps.internal"`},
		{`site "*.apps.lan" {; route "a" {; host = "a.b.apps.lan"; servers = "127.0.0.1:1"; }; }`, `is valid for "a.b.apps.lan"`},
		{`site "a.b.apps.lan" {; certificates = "local:*.apps.lan"; servers = "127.0.0.1:1"; }`, `is valid for "a.b.apps.lan"`},
		{`site "a.example.com:8443" { servers = "127.0.0.1:1" }`, "port 80 or 443"},
		{`site "a.example.com:8443" { servers = "127.0.0.1:1" };` + siteOf(""), ""},
		{many("example.co.uk"), "50 new certificates a week for example.co.uk"},
		{many("co.uk"), ""},
		{siteOf(`http3 = true`), `frontend "sites" { http3 = true }`},
		{siteOf(`timeouts { client = "5m" }`), `frontend "sites" { timeouts { client = "5m" } }`},
		{siteOf(`deny = "all"`), "allow alone refuses all others"},
		{siteOf(`deny = "all"`), `allow or deny uses list "all"`},
		{siteOf(`rule "/a/*" { allow = "ofice" }`), `allow or deny uses list "ofice"`},
		{siteOf(`rule "/a/*" { proxy_pass = "http://127.0.0.1:1" }`), `route "/api/*" { servers =`},
		{siteOf(`rule "/a/*" { root = "/srv" }`), `route "/static/*" { files { root`},
		{siteOf(`rule "/a/*" { alias = "/srv" }`), `route "/static/*" { files { root`},
		{siteOf(`route "/a/*" { alias = "/srv" }`), "write files { root"},
		{siteOf(`rule "/a/*" { access_log = "off" }`), "write log = false"},
		{siteOf(`rule "/a/*" { proxy_read_timeout = "5m" }`), `write timeouts { response = "60s" }` + "\n"},
		{siteOf(`proxy_connect_timeout = "5s"`), `write timeouts { connect = "5s" }` + "\n"},
		{siteOf(`route "/api/admin/*" ` + office + api), `such as "/api/admin/x" without`},
		{siteOf(`route "/a/*" { root = "/srv" }`), "write files { root"},
		{`site "a.test" { proxy_pass = "http://127.0.0.1:1" }`, "write servers ="},
		{`frontend "sites" { http3 = true }; site ":8080" { servers = "127.0.0.1:1" }`, "has no https port"},
	} {
		_, found := config.ParseFile("edge.hcl", inLines(c.text))
		got := ""
		for _, d := range found {
			got += d.Summary + ": " + d.Hint + "\n"
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s\ngot %s, want %s", c.text, got, c.want)
		}
	}
}

func TestAFrontendWithoutPortsHasSettingsForAllSites(t *testing.T) {
	text := inLines(siteOf(`rule "/a" { log = false }`) + `
		frontend "sites" {; trusted = "192.0.2.0/24"; http3 = true; tls_options { min_version = "1.3" }; timeouts { idle = "5s" }; }
		frontend "sites-8080" {; timeouts { client = "9s" }; }
		site ":8080" { servers = "127.0.0.1:1" };`)
	c, found := config.ParseFile("edge.hcl", text)
	if len(found) > 0 {
		t.Fatal(found)
	}
	secure, plain := c.Frontends[0], c.Frontends[1]
	if !secure.HTTP3 || secure.Timeouts.Idle != 5*time.Second || plain.HTTP3 || plain.Timeouts.Client != 9*time.Second || plain.Trusted == nil {
		t.Errorf("got %+v, %+v", secure, plain)
	}
	if a, b := c.Backends[0].Timeouts.Tunnel, c.Backends[1].Timeouts.Tunnel; a != time.Hour || b != 0 {
		t.Errorf("tunnel is %v by default, and %v with a timeout for clients", a, b)
	}
	expanded, _ := config.Expand("edge.hcl", text)
	long, _ := config.ParseFile("edge.hcl", expanded)
	if changes := config.Diff(c, long); changes != nil {
		t.Errorf("the long form differs in %v:\n%s", changes, expanded)
	}
}

func TestEachChangeOfARuleIsADifference(t *testing.T) {
	var earlier []*config.Config
	for _, lines := range []string{
		"", "log = false", "log = true", `cache = "none"`, "cache {}", `compression = "none"`, "max_body = 0", `allow = "192.0.2.1"`, `deny = "192.0.2.1"`,
		`timeouts { tunnel = "1s" }`, `method = "PUT"`, `request_headers { remove = "A" }`,
		`max_body = 1; }; rule "b" {; max_body = 2; }; rule "c" {; max_body = 3`, `max_body = 1; }; rule "c" {; max_body = 3; }; rule "b" {; max_body = 2`,
	} {
		c, _ := config.Parse("edge.hcl", inLines(siteOf(`rule "/a" {;`+lines+";}")))
		for _, o := range earlier {
			if c == nil || config.Diff(o, c) == nil {
				t.Fatalf("%s is invalid, or the same as\n%s", lines, o.Text)
			}
		}
		earlier = append(earlier, c)
	}
}

func TestRulesInTwoFilesCannotSetOneValue(t *testing.T) {
	for path, refused := range map[string]bool{"/a/b": true, "/b": false} {
		text, _ := config.JoinFiles([]config.File{
			{Name: "a.hcl", Text: inLines(siteOf("") + `rule "/a/*" { max_body = 1 }`)},
			{Name: "b.hcl", Text: inLines(`rule "` + path + `" { max_body = 2 }`)},
		})
		if c, found := config.ParseFile("conf", text); (c == nil) != refused {
			t.Errorf("%s: got %v", path, found)
		}
	}
}

func TestDefaultsForHTTPLeaveOtherBackendsAlone(t *testing.T) {
	text := `defaults {; reuse_connections = false; buffer_requests = true; outlier { failures = 1 }; };` +
		`frontend "db" {; bind = "127.0.0.1"; tcp = 5432; backend = "db"; };` +
		`frontend "web" {; bind = "127.0.0.1"; http = 80; route "g" {; path = "/g"; backend = "grpc"; }; backend = "web"; };`
	for name, own := range map[string]string{"db": "", "web": "buffer_requests = false", "grpc": "http2 = true"} {
		text += fmt.Sprintf(`backend %q {; %s; server "s" { address = "127.0.0.1:1" }; };`, name, own)
	}
	c, found := config.ParseFile("edge.hcl", []byte(strings.ReplaceAll(text, ";", "\n")))
	if t.Log([]config.Diagnostic(found)); found.HasErrors() {
		t.FailNow()
	}
	for _, b := range c.Backends {
		if b.NoReuse != (b.Name == "web") || b.Buffers != (b.Name == "grpc") || b.Outlier.Failures != 1 {
			t.Errorf("%s: got NoReuse %t, Buffers %t, outlier %v", b.Name, b.NoReuse, b.Buffers, b.Outlier)
		}
	}
}
