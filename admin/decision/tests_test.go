package decision_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/config"
)

func TestATestBlockPassesOnlyIfItIsTrue(t *testing.T) {
	const shared = `
userlist "staff" { users = { ben = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=" } }
userlist "admins" { users = { ann = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=" } }
backend "a" {; server "s" { address = "192.0.2.1:80" }; }
backend "b" {; server "s" { address = "192.0.2.2:80" }; }
`
	const logins = `auth = "staff"; rule "/admin/*" { auth = "admins" }`
	for _, c := range []struct {
		top, lines, expect string
		finding            string
	}{
		{"", logins, `auth = "staff"`, ""},
		{"", logins, `auth = "admins"`, ""},
		{"", `route "r" { split = { a = 0, b = 100 } }`, `backend = "a"`, "warning"},
		{"", `route "r" { split = { a = 0, b = 100 } }`, `backend = "b"`, ""},
		{`geoip { file = "/missing.mmdb" }`, "", `status = 403`, "error"},
		{`geoip { file = "/missing.mmdb" }`, `route "r" {; when = country == "DE"; respond { status = 403 }; }`, `status = 403`, "warning"},
	} {
		text := shared + c.top + `; frontend "f" {; bind = "127.0.0.1"; http = 80; backend = "a"; ` + c.lines + `; }
test "t" {; url = "http://x/admin/a"; expect { ` + c.expect + ` }; }`
		conf, found := config.Parse("edge.hcl", []byte(strings.ReplaceAll(text, ";", "\n")))
		if conf == nil {
			t.Fatal(found)
		}
		found, got := decision.RunTests(conf, decision.Runtime{}), ""
		for _, d := range found {
			got += d.Severity.String()
		}
		if got != c.finding {
			t.Errorf("%+v: %v", c, found)
		}
	}
}

func TestAPassedRouteLacksOnlyWhatDoesNotMatch(t *testing.T) {
	for want, text := range map[string]string{
		"when": `map "m" { values = { a = "1" } }
backend "b" {; balance = "hash"; hash { key = map("m") }; server "s" { address = "192.0.2.1:80" }; }
frontend "f" {; bind = "127.0.0.1"; http = 80; route "r" {; when = path == "/up" && !has_servers("b", 1); backend = "b"; }; }`,
		"path": `site "x.org" {; https_redirect = false; servers = "192.0.2.1:80"; route "/up" { redirect = "/" }; }`,
	} {
		if d := decide(t, strings.ReplaceAll(text, ";", "\n"), "http://x.org/"); len(d.Passed) != 1 || strings.Join(d.Passed[0].Lacks, " ") != want {
			t.Errorf("got %+v, want a route that lacks %s", d.Passed, want)
		}
	}
}
