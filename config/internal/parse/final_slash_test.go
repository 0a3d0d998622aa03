package parse_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// warningsOf returns the warnings of a text in which a semicolon stands for a line break.
func warningsOf(t *testing.T, text, about string) (all []config.Diagnostic) {
	t.Helper()
	parsed, found := config.ParseFile("edge.hcl", []byte(strings.ReplaceAll(text, ";", "\n")))
	if parsed == nil {
		t.Fatalf("%s: %v", text, found)
	}
	for _, d := range found {
		if strings.Contains(d.Summary, about) {
			all = append(all, d)
		}
	}
	return all
}

func TestAnAccessRuleOnAClassOfNamesWithASlashGetsAWarning(t *testing.T) {
	const posts = `when = matches(path, "^/[a-z0-9-]+/$")`
	for block, want := range map[string]int{
		`route "r" {;` + posts + `; respond { status = 403 }; }`:                            1,
		`route "r" {;` + posts + `; respond { status = 401 }; }`:                            1,
		`route "r" {;` + posts + `; auth = "sso"; }`:                                        1,
		`route "r" {;` + posts + `; limit = "slow"; }`:                                      1,
		`route "r" {;` + posts + `; allow = "192.0.2.0/24"; }`:                              1,
		`rule "r" {;` + posts + `; allow = "192.0.2.0/24"; }`:                               1,
		`rule "r" {;` + posts + `; max_body = "1KiB"; }`:                                    0,
		`route "r" {;` + posts + `; respond { status = 410 }; }`:                            0,
		`route "r" {;` + posts + `; redirect = "/"; }`:                                      0,
		`auth = "sso"; route "r" {;` + posts + `; max_body = "1KiB"; }`:                     0,
		`route "r" {;` + posts + ` && matches(raw_path, "/$"); respond { status = 403 }; }`: 0,
		`route "r" {; when = matches(path, "^/[a-z]+/?$"); respond { status = 403 }; }`:     0,
		`route "r" {; when = matches(path, "^/admin/$"); respond { status = 403 }; }`:       0,
		`route "r" {; when = matches(path, "^/[^/]+/$"); respond { status = 403 }; }`:       0,
		`route "r" {; when = !matches(path, "^/[a-z]+/$"); respond { status = 403 }; }`:     0,
	} {
		text := `forward_auth "sso" { url = "http://127.0.0.1:3/" }; limit "slow" { max_requests = 1 }
site "http://a.test" {; servers = "127.0.0.1:1"; ` + block + `; }`
		if got := warningsOf(t, text, `also applies to paths such as "/x"`); len(got) != want {
			t.Errorf("%s: got %v, want %d warnings", block, got, want)
		}
	}
}

func TestARedirectToALoginThatMissesNamesWithoutASlashIsRefused(t *testing.T) {
	const users, guest = `when = matches(path, "^/users/[a-z0-9]+/$")`, ` && cookie["session"] == ""`
	const login = `route "r" {;` + users + guest + `; redirect = "/login"; }`
	for block, want := range map[string]int{
		login: 1,
		`route "r" {;` + users + guest + `; respond { status = 404 }; }`:                              1,
		`route "r" {;` + users + guest + `; respond { status = 300 }; }`:                              1,
		`route "r" {;` + users + guest + `; drop = "reset"; }`:                                        1,
		`route "r" {;` + users + `; header = { x-guest = "1" }; redirect = "/login"; }`:               1,
		`route "r" {;` + users + guest + `; respond { status = 403 }; }`:                              0,
		`route "r" {;` + users + guest + `; respond { status = 200 }; }`:                              0,
		`route "r" {;` + users + guest + `; max_body = "1KiB"; }`:                                     0,
		`route "r" {;` + users + `; redirect = "/people"; }`:                                          0,
		strings.Replace(login, "/$", "/?$", 1):                                                        0,
		strings.Replace(login, "[a-z0-9]+", "x", 1):                                                   0,
		strings.Replace(login, guest, guest+` && matches(raw_path, "/$")`, 1):                         0,
		login + `; route "s" {; when = matches(path, "^/users/[a-z0-9]+$"); redirect = "${path}/"; }`: 0,
	} {
		text := `site "http://a.test" {; servers = "127.0.0.1:1"; ` + block + `; }`
		src := []byte(strings.ReplaceAll(text, ";", "\n"))
		conf, found := config.ParseFile("edge.hcl", src)
		refused := conf == nil && strings.Contains(found.Error(), `does not apply to paths such as "/users/x"`)
		if stored, _ := config.Parse("edge.hcl", src); refused != (want == 1) || conf == nil && !refused || stored == nil {
			t.Errorf("%s: got %v, want %d errors, and none for a stored text", block, found, want)
		}
	}
}
