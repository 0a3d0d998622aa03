package replay

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/testkit/need"
)

const shared = `
userlist "staff" {; users = { ben = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=" }; }
list "office" { cidrs = ["198.51.100.0/24"] }
list "cdn" { cidrs = ["192.0.2.0/24"] }
list "feed" { url = "https://lists.example.com/bad" }
backend "app" {; server "s" { address = "198.51.100.21:80" }; }
`

// revision reads a text in which a semicolon ends a line.
func revision(t testing.TB, text string) Revision {
	t.Helper()
	c, found := config.Parse("x.hcl", []byte(strings.ReplaceAll(text+shared, ";", "\n")))
	if c == nil {
		t.Fatalf("%v\n%s", found, text)
	}
	return Revision{Config: c, Certificates: map[string]Certificate{
		"wiki": {Names: []string{"wiki.org"}}, "shop": {Names: []string{"shop.org"}}, "dev": {Names: []string{"dev.org", "wiki.org"}, SelfSigned: true},
	}}
}

func wiki(lines string) string { return `site "wiki.org" {; backend = "app"; ` + lines + "; };" }

func web(lines string) string {
	return `frontend "web" {; bind = "0.0.0.0"; http = 80; ` + lines + "; };"
}

func refusing(name, lines string) string {
	return fmt.Sprintf("route %q {; %s; respond { status = 403 }; };", name, lines)
}

func TestFindingsNeedNoTraffic(t *testing.T) {
	const (
		app      = `backend = "app";`
		login    = `auth = "staff";`
		wildcard = `site "*.org" {; certificates = "shop"; servers = "198.51.100.99:80"; };`
	)
	gate := func(when string) string { return web(`route "r" {;` + app + when + "; }") }
	db := func(lines string) string {
		return `frontend "db" {; bind = "0.0.0.0"; tcp = 5432;` + app + lines + "; };"
	}
	redirect := func(from, to string) string { return fmt.Sprintf("site %q { redirect = %q };", from, to) }
	for _, c := range []struct{ name, before, after, want string }{
		{"login lost", wiki(login), wiki(""), "login_lost:wiki.org"},
		{"exception from a login", wiki(login), wiki(login + `route "/api/*" { auth = "none" }`), "login_lost:wiki.org.api"},
		{"protected path narrowed", wiki(`route "/a/*" { auth = "staff" }`), wiki(`route "/a" { auth = "staff" }`), "login_lost:wiki.org.a"},
		{"rule narrowed", wiki(`rule "/a/*" { auth = "staff" }`), wiki(`rule "/a" { auth = "staff" }`), "login_lost:rule:wiki.org.a"},
		{"rule for all sites lost", wiki("") + `rule "/a/*" { allow = "office" }`, wiki(""), "opened:sites/rule:a"},
		{"exception in a rule", wiki(`rule "/a/*" { allow = "office" }`), wiki(`rule "/a/*" {; allow = "office"; method = "GET"; }`), "opened:rule:wiki.org.a"},
		{"office added to a rule", wiki(`rule "/a/*" { allow = "office" }`), wiki(`rule "/a/*" { allow = ["office", "203.0.113.0/24"] }`), "admitted:rule:wiki.org.a"},
		{"route made a rule", wiki(`route "/a/*" { allow = "office" }`), wiki(`rule "/a/*" { allow = "office" }`), ""},
		{"route below a rule", wiki(`rule "/a/*" { auth = "staff" }`), wiki(`rule "/a/*" { auth = "staff" }; route "/a/b" { auth = "none" }`), ""},
		{"redirect in one letter case", wiki(refusing("r", `path = "/a/*"`)), wiki(`route "/a/*" { redirect = "/" }`), "opened:wiki.org.r"},
		{"the same in capitals", wiki(`route "/A/*" { auth = "staff" }`), wiki(`route "/A/*" { redirect = "/" }`), "login_lost:wiki.org"},
		{"second path closed", wiki(`route "/a/*" { auth = "staff" }; route "/b/*" {}`), wiki(`route "/a/*" { auth = "staff" }; route "/b/*" { allow = "office" }`), "closed:wiki.org.b"},
		{"allow lost", wiki(`allow = "office"`), wiki(""), "opened:wiki.org.denied"},
		{"deny of a source lost", wiki(`deny = "feed"`), wiki(""), "opened:wiki.org.denied unknown:wiki.org"},
		{"network mistyped", wiki(`allow = "192.0.0.0/24"`), wiki(`allow = "192.0.0.0/2"`), "opened:wiki.org.denied"},
		{"gate lost", gate(`when = in_list(client, "office")`), gate(""), "opened:web/r"},
		{"key lost", gate(`header = { x-key = "one" }`), gate(""), "opened:web/r"},
		{"allow of a port lost", db(`allow = "office"`), db(""), "opened:db"},
		{"allow lost in a move", db(`allow = "office"`), strings.Replace(db(""), "5432", "5433", 1), "opened:db closed:db"},
		{"expression lost", wiki(refusing("php", `when = matches(path, "^/up/.*[.]php$")`)), wiki(""), "opened:wiki.org.php unknown:wiki.org"},
		{"everybody trusted", web(app + refusing("r", `when = !in_list(client, "office")`)), `list "all" { cidrs = "0.0.0.0/0" };` + web(app+`trusted = "all";`+refusing("r", `when = !in_list(client, "office")`)), "opened:web/r closed:web"},
		{"wrong certificate", wiki(`certificates = "wiki"`), wiki(`certificates = "shop"`), "certificate_lost:wiki.org"},
		{"self-signed certificate", wiki(""), wiki(`certificates = "dev"`), "certificate_lost:wiki.org"},
		{"TLS lost", wiki(""), strings.Replace(wiki(""), "wiki", "http://wiki", 1), "certificate_lost:wiki.org closed:sites"},
		{"redirect to itself", wiki(""), redirect("wiki.org", "https://wiki.org${uri}"), "loop:wiki.org"},
		{"redirect back to http", wiki(""), redirect("wiki.org", "http://wiki.org/"), "loop:wiki.org"},
		{"growing redirect", wiki(""), wiki(`route "/a/*" { redirect = "/a${uri}" }`), "loop:wiki.org"},
		{"two sites in a loop", wiki("") + redirect("a.org", "https://wiki.org/"), redirect("wiki.org", "https://a.org/") + redirect("a.org", "https://wiki.org/"), "loop:wiki.org"},

		{"second office", wiki(`allow = "office"`), wiki(`allow = ["office", "203.0.113.0/24"]`), "admitted:wiki.org.denied"},
		{"expression added", wiki(login), wiki(login + refusing("php", `when = matches(path, "[.]php$")`)), "closed:wiki.org"},
		{"ban ended", wiki(`deny = "203.0.113.9"`), wiki(""), "admitted:wiki.org.denied"},
		{"key rotated", gate(`header = { x-key = "one" }`), gate(`header = { x-key = "two" }`), "closed:web/r admitted:web/r"},
		{"maintenance ended", wiki(`route "/*" {; respond { status = 503 }; }`), wiki(""), ""},
		{"own health page", wiki(login), wiki(login + `route "/up" {; auth = "none"; respond { status = 200 }; }`), ""},
		{"protected site removed", wiki(login) + wildcard, wildcard, ""},
		{"site before a last 403", web(refusing("rest", "")), web(`route "new" {; host = "a.org";` + app + "};" + refusing("rest", "")), ""},
		{"another site's certificate", wiki(`certificates = "wiki"`), wiki(`certificates = "wiki"`) + `site "dev.org" {; certificates = "dev";` + app + "}", ""},
		{"imported to ordered", wiki(`certificates = "wiki"`), wiki(""), ""},
		{"redirect that ends", wiki(""), wiki(`route "/" { redirect = "/home" }`), ""},
		{"redirect elsewhere", web(app), web(`route "all" { redirect = "http://new.org/" }`), ""},
		{"host mistyped", wiki(""), strings.Replace(wiki(""), "wiki", "wkii", 1), "closed:wiki.org"},
	} {
		found, err := Derive(revision(t, c.before), revision(t, c.after))
		var names []string
		for _, f := range found {
			names = append(names, f.Name)
		}
		if got := strings.Join(names, " "); err != nil || got != c.want {
			t.Errorf("%s: got %q, want %q: %v %v", c.name, got, c.want, found, err)
		}
	}
}

// The earlier route exempts only its own spelling from the rule, so its others are opened too.
func TestOnlyAnOpeningInAnotherLetterCaseIsCalledOne(t *testing.T) {
	const hooks = `route "/api/hooks/*" { servers = "198.51.100.99:80" };`
	for _, c := range []struct {
		name, after string
		onlyCase    bool
	}{
		{"rule deleted", `route "/api/*" {}`, false},
		{"network added", `route "/api/*" { allow = ["office", "cdn"] }`, false},
		{"rule made a redirect", `route "/api/*" { redirect = "/" }`, true},
	} {
		before := revision(t, wiki(hooks+`route "/api/*" { allow = "office" }`))
		found, err := Derive(before, revision(t, wiki(hooks+c.after)))
		if err != nil || len(found) == 0 {
			t.Fatalf("%s: got %v, %v; want a finding", c.name, found, err)
		}
		for _, f := range found {
			if f.Kind != document.EffectClosed && strings.Contains(f.What, "letter case") != c.onlyCase {
				t.Errorf("%s: got %s: %s", c.name, f.Name, f.What)
			}
		}
	}
}

// The first site is opened only in capitals, and the findings of both have the shared rule's name.
func TestAnOpenedPathOutranksAnotherSitesLetterCase(t *testing.T) {
	const sites = `site "a.org" {; backend = "app"; route "/admin/*" { redirect = "https://b.org/admin/" }; };
		site "b.org" { backend = "app" };`
	found, err := Derive(revision(t, `rule "/admin/*" { allow = "office" };`+sites), revision(t, sites))
	if err != nil || len(found) != 1 || strings.Contains(found[0].What, "letter case") {
		t.Errorf("got %+v, %v; want the opening of b.org/admin/", found, err)
	}
}

// A sample of the combinations may miss the one request that the rule has refused.
func TestTooManyCombinationsMakeAnOpeningUnknown(t *testing.T) {
	for headers, want := range map[int]bool{3: false, 12: true} {
		var all []string
		for i := range headers {
			all = append(all, fmt.Sprintf(`x-%d = "1"`, i))
		}
		rule := refusing("r", "header = { "+strings.Join(all, ", ")+" }")
		found, err := Derive(revision(t, wiki(rule)), revision(t, wiki("")))
		isUnknown := func(f document.EffectFinding) bool { return f.Kind == document.EffectUnknown }
		if err != nil || len(found) == 0 || slices.ContainsFunc(found, isUnknown) != want {
			t.Errorf("%d headers: got %v, %v; want unknown to be %v", headers, found, err, want)
		}
	}
}

// thousandSites returns sites of which each has rules of its own.
func thousandSites(login string) string {
	var b strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&b, `site "s%d.org" {; servers = "198.51.100.1:%d"; allow = ["office", "10.%d.%d.0/24"];`, i, 1000+i, i/250, i%250)
		fmt.Fprintf(&b, `route "/admin/*" {; %s; }; route "/old" { redirect = "/" }; };`, login)
	}
	return b.String()
}

func TestAThousandChangedSitesAreAllTried(t *testing.T) {
	need.FullRun(t)
	found, err := Derive(revision(t, thousandSites(`auth = "staff"`)), revision(t, thousandSites("")))
	if err != nil || len(found) != 1000 || !found[999].Kind.Harmful() {
		t.Errorf("%d findings, want a harmful one for each site: %v", len(found), err)
	}
}

func BenchmarkAPlanOfAThousandChangedSites(b *testing.B) {
	for b.Loop() {
		if _, err := Derive(revision(b, thousandSites(`auth = "staff"`)), revision(b, thousandSites(""))); err != nil {
			b.Fatal(err)
		}
	}
}

func TestAChangeOutsideTheRoutesIsExaminedToo(t *testing.T) {
	const server = `server "s" { address = "192.0.2.1:80" }`
	for _, c := range []struct{ text, before, after string }{
		{`map "m" {; key = header["%s"]; entries = { a = "app" }; };` + web(`route "m" { backend = map("m") }; route "r" {; auth = "staff"; backend = "app"; }`), "x-token", "x-user"},
		{`backend "php" {; fastcgi {; root = "/srv"; index = "%s"; }; ` + server + `; };` + web(`backend = "php";`+refusing("r", `path = "/a/index.php"`)), "index.php", "main.php"},
	} {
		found, err := Derive(revision(t, fmt.Sprintf(c.text, c.before)), revision(t, fmt.Sprintf(c.text, c.after)))
		if len(found) == 0 {
			t.Errorf("from %s to %s: no finding, %v", c.before, c.after, err)
		}
	}
}
