package parse_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

func TestAListOfServersWorksWhereverServersAreNamed(t *testing.T) {
	const (
		list     = `servers = ["a:1"]; `
		block    = `server "a:1" { address = "a:1" }; `
		implied  = block + `check "tcp" {}; timeouts { tunnel = "1h" }; }`
		frontend = `frontend "f" {; bind = "::"; `
		backend  = `backend = "f"; }; backend "f" {; `
		proxies  = `; list "p" { cidrs = "192.0.2.1" }`
		site     = `; site "a.lan" { redirect = "/" }`
	)
	for _, c := range []struct{ short, long string }{
		{frontend + `http = 1; ` + backend + list + `}`, frontend + `http = 1; ` + backend + block + `}`},
		{frontend + `tcp = 1; ` + list + `}` + site, frontend + `tcp = 1; ` + backend + implied + site},
		{frontend + `udp = 1; timeouts { idle = "5s" }; ` + list + `}`, frontend + `udp = 1; timeouts { idle = "5s" }; ` + backend + block + `}`},
		{frontend + `tcp = 1; proxy_protocol = "p"; ` + list + `}` + proxies, frontend + `tcp = 1; proxy_protocol = "p"; ` + backend + implied + proxies},
		{
			frontend + `tls = 1; certificates = "c"; tls {}; proxy_protocol = "v2"; check "redis" {}; timeouts {; client = "9s"; connect = "1s"; }; ` + list + `}`,
			frontend + `tls = 1; certificates = "c"; timeouts { client = "9s" }; ` + backend + `tls {}; proxy_protocol = "v2"; check "redis" {}; timeouts { connect = "1s" }; ` + block + `}`,
		},
		{
			frontend + `tcp = 1; route "r" {; sni = "a.org"; ` + list + `}; }`,
			frontend + `tcp = 1; route "r" {; sni = "a.org"; backend = "f.r"; }; }; backend "f.r" {; ` + implied,
		},
		{`frontend "sites" {; ` + list + `}` + site, `frontend "sites" { backend = "sites" }; backend "sites" {; ` + implied + site},
		{
			`site "a.org" {; passthrough = true; ` + list + `}` + site,
			`site "a.org" {; passthrough = true; backend = "a.org"; }; backend "a.org" {; ` + implied + site,
		},
	} {
		short, found := config.ParseFile("x.hcl", inLines(c.short))
		if len(found) > 0 {
			t.Errorf("%s: %v", c.short, found)
			continue
		}
		expanded, _ := config.Expand("x.hcl", short.Text)
		for _, long := range [][]byte{inLines(c.long), expanded} {
			if changes := config.Diff(short, mustParse(t, string(long))); changes != nil {
				t.Errorf("%s differs from\n%s%v", c.short, long, changes)
			}
		}
		added, err := config.AddServer(short.Text, short.Backends[0].Name, "b:2", "b:2", 0)
		if err != nil || !strings.Contains(string(added), `["a:1", "b:2"]`) {
			t.Errorf("with another server: %s, %v", added, err)
		}
	}
}

func TestFindingsOfPassthroughPlaceholdersAndEmptyLists(t *testing.T) {
	const (
		site    = `site "a.lan" {; servers = "a:1"; `
		passing = site + `passthrough = true; `
		empty   = `}; list "office" {}`
	)
	for text, want := range map[string]string{
		passing + `allow = "192.0.2.1"; }`:                                                  `error: "allow" does not work with passthrough`,
		passing + `sticky "cookie" {}; }`:                                                   `error: `,
		passing + `}; rule "all" { allow = "192.0.2.1" }`:                                   `rule "all" does not protect site "a.lan"`,
		passing + `}; site "b.lan, a.lan" { servers = "b:1" }`:                              `both have the host`,
		`site "192.0.2.1" {; passthrough = true; servers = "a:1"; }`:                        `is an address, not a name`,
		`site "a.lan" { redirect = "/new/$1" }`:                                             `$1 is not replaced`,
		`site "a.lan" { redirect = "https://b.lan/{uri}" }`:                                 `write ${uri}`,
		`site "a.lan" {; respond {; status = 200; body = "$host"; }; }`:                     `write ${host}`,
		`site "a.lan" {; respond {; status = 200; body = "$1 {a}"; }; }`:                    ``,
		site + `rewrite { replace = ["^/(.*)", "/$host/$1"] }; }`:                           `write ${host}`,
		site + `request_headers { set = { A = "{remote_host}" } }; }`:                       `write ${client}`,
		site + `request_headers { set = { A = "$${host}" } }; }`:                            ``,
		site + `allow = "office"; ` + empty:                                                 `refuses every client`,
		site + `rule "/a" { allow = "office" }; ` + empty:                                   `refuses every client`,
		site + `allow = ["office", "192.0.2.1"]; ` + empty:                                  ``,
		site + `deny = "office"; ` + empty:                                                  ``,
		site + `allow = []; }`:                                                              `is an empty list`,
		site + `allow = ""; }`:                                                              `error: `,
		`frontend "f" {; bind = "::"; tcp = 1; servers = "a:1"; allow = "office"; ` + empty: `refuses every client`,
	} {
		_, found := config.ParseFile("x.hcl", inLines(text))
		if len(found) != min(1, len(want)) || want != "" && !strings.Contains(found[0].String(), want) {
			t.Errorf("%s\ngot %v\nwant only %s", text, found, want)
		}
	}
}
