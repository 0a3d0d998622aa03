package importer

import (
	"strings"
	"testing"
)

// Each row has a file, and the texts that its import must have, in that order, or must lack (!).
func TestWhatAnImportMustKeepApart(t *testing.T) {
	server := func(location string) string {
		return "events {}\nhttp {\ncharset utf-8;\nserver {\nlisten 80;\nlocation / {\nproxy_pass http://192.0.2.1;\n" + location + "\n}\n}\n}\n"
	}
	check := func(line string) string {
		return "vrrp_script c {\nscript \"" + line + "\"\n}\nvrrp_instance v {\ninterface eth0\nvirtual_router_id 1\n" +
			"virtual_ipaddress {\n192.0.2.9/24\n}\ntrack_script {\nc\n}\n}\n"
	}
	for name, c := range map[string][]string{
		"an error expires at once":  {server("expires 1y;\nadd_header Cache-Control public always;"), "max-age", "not_on_errors", "}", "public", "always"},
		"a login keeps its prompt":  {server("proxy_hide_header WWW-Authenticate;\nadd_header X-A 1 always;"), "WWW-Authenticate", "response_headers", "X-A", "always"},
		"an added type stays":       {server("add_header Content-Type application/json;"), "!charset=utf-8"},
		"a URL beside a shell":      {check("/bin/check http://h/?a=1&b=2 '3&c' >/dev/null 2>&1"), `a=1\\&b=2 '3&c' >/dev/null 2>&1`},
		"two values in their order": {server("add_header X-A first always;\nadd_header X-A second;"), "first, second"},
		"parameters without values": {check("/bin/check http://h/?p=/&a&b=1 &&true >/dev/null"), `p=/\\&a\\&b=1 &&true`},
		"a line for a shell":        {check("/bin/test -e /run/*.pid"), "no shell expands"},
	} {
		res := importBeside(t, nil, c[0])
		whole := string(res.Text)
		for _, f := range res.NodeFiles {
			whole += string(f.Data)
		}
		for _, n := range res.Notes {
			whole += n.Why
		}
		rest := whole
		for _, want := range c[1:] {
			var has bool
			if unwanted, is := strings.CutPrefix(want, "!"); is {
				has = !strings.Contains(whole, unwanted)
			} else {
				_, rest, has = strings.Cut(rest, want)
			}
			if !has {
				t.Errorf("%s: want %s in\n%s", name, want, whole)
				break
			}
		}
	}
}
