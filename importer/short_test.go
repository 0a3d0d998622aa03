package importer

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// Each short form has a case in which it applies, and those in which it would change the meaning.
func TestShortFormsAreUsedOnlyWhereTheyMeanTheSame(t *testing.T) {
	const (
		web   = "defaults\nmode http\nbackend a\nserver s 192.0.2.1:80\nbackend b\nserver s 192.0.2.2:80\nfrontend f\nbind :80\n"
		toA   = "use_backend a if { path_beg /a }\n"
		toB   = "use_backend b if { path_beg /b }\n"
		times = "defaults\ntimeout server 9s\ntimeout http-keep-alive 3s\nlisten l\nbind :80\nserver s 192.0.2.1:80 check # old\n"
		named = web + "use_backend a if { hdr(host) -i a.test } { hdr_reg(host) -i "
	)
	for _, c := range []struct{ text, has, lacks string }{
		{web + toA + "use_backend a if { path /b }", `route "a" { when = starts_with(path, "/a") || path == "/b"`, ""},
		{web + toA + toB + "use_backend a if { path /b/c }", "", "||"},
		{web + toA + "use_backend a if { path /b } # why", "# why", "||"},
		{web + toA + "use_backend a if { src 192.0.2.9 }", "", "||"},
		{web + toA + "use_backend a if { path /" + strings.Repeat("b", 90) + " }", "", "||"},
		{web + "bind :81 accept-proxy\n" + toA + toB, `site "f" { frontend = ["f", "f-2"] host = "*"`, ""},
		{web + toA + toB + "frontend g\nbind :81\n" + toA + toB, "", "site"},
		{web + "bind :443 ssl crt /a.pem strict-sni\n" + toA, "http = 80 https = 443", "f-2"},
		{web + toA + "frontend g\nbind :443 ssl crt /a.pem strict-sni\nbind :444 ssl crt /a.pem\n" + toA, `frontend "g-2"`, ""},
		{named + "^a.test(:80)?$ ^b }", `host = "a.test"`, "matches"},
		{named + "^a } { path_beg /a }", "starts_with", ""},
		{web + "use_backend a if { hdr(host) -i a.test b.test } { hdr_reg(host) -i ^a }", "matches", ""},
		{web + "redirect location /new", `{ redirect = "/new" }`, ""},
		{web + "redirect location /new code 301", "status = 301", ""},
		{web + "stats uri /s", "404 instead of 503", "status = 503"},
		{web + "stats uri /\nstats auth ann:x", `users = "ann:`, "404"},
		{web + "stats uri /s\n" + toA, "status = 503", "404"},
		{times, `timeouts { server = "9s" }`, "idle"},
		{times, `:80" } # old`, "# old server"},
		{times + "mode http", `idle = "3s" response = "9s"`, ""},
		{times + "option httpchk GET /", `check "http" { timeout = "2s" }`, ""},
		{strings.Replace(instanceWith(""), "/24", "/24 # shop", 1), `vip "v" { # shop`, "# shop vip"},
	} {
		res, err := alone([]byte(c.text))
		if err != nil || res.Found.HasErrors() {
			t.Fatalf("%s: %v, %v", c.text, err, res)
		}
		all := string(res.Text) + notesOf(res, draft.Changed)
		got := strings.Join(strings.Fields(all), " ")
		if !strings.Contains(got, c.has) || c.lacks != "" && strings.Contains(got, c.lacks) {
			t.Errorf("%s\nwant %q and not %q, got\n%s", c.text, c.has, c.lacks, all)
		}
	}
}
