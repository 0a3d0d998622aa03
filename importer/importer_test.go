package importer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/internal/base/limits"
)

func nothing(string) []string { return nil }

func alone(data []byte) (*Result, error) {
	return Import([]File{{Name: "some.cfg", Data: data}}, Options{
		Env:  func(string) (string, bool) { return "", false },
		Read: func(string) ([]byte, error) { return nil, errors.New("not here") },
		Glob: nothing, List: nothing,
	})
}

// The files of programs are known by what is in them, not by their names; what is none of them is refused.
func TestFilesAreKnownByWhatTheySay(t *testing.T) {
	for text, want := range map[string]Program{
		"listen a\n  bind :80\n  server s 192.0.2.1:80\n":                            HAProxy,
		"frontend a\n  bind :80\n":                                                   HAProxy,
		"vrrp_instance a {\n  interface eth0\n}\n":                                   Keepalived,
		"virtual_server 192.0.2.1 80 {\n  real_server 192.0.2.2 80 {\n  }\n}\n":      Keepalived,
		"server {\n  listen 80;\n  location / {\n    proxy_pass http://a;\n  }\n}\n": Nginx,
		"events {}\nhttp {\n  upstream a { server 192.0.2.1; }\n}\n":                 Nginx,
		"server { listen 80; return 204; }\n":                                        Nginx,
		"daemon off; events {} http { server { root /srv; } }\n":                     Nginx,
		"dear all,\nthe balancer is down\n":                                          "",
		"frontend \"a\" {\n  http = 80\n}\n":                                         "", // skein's own
		"listen a\n  bind :80\n  server s 192.0.2.1:80\n  server t 192.0.2.2:80\nlisten b\n  bind :81\n  server s 192.0.2.1:81\n  server t 192.0.2.2:81\n": HAProxy,
		"\xff\xfel\x00i\x00s\x00t\x00e\x00n\x00 \x00a\x00\n\x00b\x00i\x00n\x00d\x00 \x00:\x001\x00":                                                        HAProxy,
	} {
		if got := detect("some.cfg", string(clean([]byte(text)))); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
	if _, err := alone([]byte("hello\n")); err == nil || !strings.Contains(err.Error(), "some.cfg is not a configuration of") {
		t.Errorf("a letter: %v", err)
	}
}

// A file as Windows saves it gives the same configuration.
func TestLineEndsAndEncodingsChangeNothing(t *testing.T) {
	const text = "defaults\n\tmode http\n\ttimeout client 5s\nlisten web # the site\n\tbind *:80\n\tserver s1 192.0.2.1:80 check\n"
	want, err := alone([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string]string{"Windows": strings.ReplaceAll(text, "\n", "\r\n"), "a mark": "\uFEFF" + text,
		"a web page": strings.ReplaceAll(text, "mode http", "mode\u00a0http\u200b")} {
		if got, err := alone([]byte(data)); err != nil || string(got.Text) != string(want.Text) || len(got.Notes) != len(want.Notes) {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, got.Text, want.Text)
		}
	}
}

// Lists of addresses and of robots have more entries than a condition has comparisons, and some hosts have more sites than rules may multiply to.
func TestLongListsAreConverted(t *testing.T) {
	lines := func(format string) (s string) {
		for i := range 600 {
			s += fmt.Sprintf(format, i/250, i%250)
		}
		return s
	}
	const haproxy = "listen a\n mode http\n bind :80\n server s 192.0.2.1:80\n http-request deny if bad\n"
	for name, text := range map[string]string{
		"addresses": haproxy + lines(" acl bad src 10.0.%d.%d\n"),
		"robots":    haproxy + lines(" acl bad hdr_sub(user-agent) -i robot-%d-%d\n"),
		"paths":     haproxy + " acl bad path_beg" + lines(" /%d/%d/") + "\n",
		"deny":      "server {\n" + lines("deny 10.0.%d.%d;\n") + "location / { proxy_pass http://a; }\n}\n",
		"map":       "map $http_user_agent $bad {\n" + lines("~*robot-%d-%d 1;\n") + "}\nserver {\nif ($bad) { return 403; }\nlocation / { proxy_pass http://a; }\n}\n",
		"locations": "server {\n" + lines("location = /%d/%d { return 410; }\n") + "}\n",
	} {
		res, err := alone([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if res.Found.HasErrors() {
			t.Errorf("%s: %s", name, res.Found[0].Summary)
		}
		for _, n := range res.Notes {
			if !strings.Contains(n.Why, "final slash") && !isOnEveryProxy(n) || len(res.Notes) > 3 { // A caveat is named once.
				t.Errorf("%s: %s: %s", name, n.Kind, n.Why)
			}
		}
	}
}

// Whatever a file says, the import ends, and what it writes loads.
func FuzzImport(f *testing.F) {
	for _, s := range []string{
		"listen a\n bind :80-90,[::]:443 ssl crt \"${X}\"\n acl a hdr(host) -i -m reg ^a\\ b\n use_backend %[src] if a || !{ path /x }\n redirect prefix /a%[url]\n server s 192.0.2.1\n",
		"frontend a\n bind *:80\n http-request set-header X-A %[req.hdr(a,1),lower] unless { src 10.0.0.0/8 }\n default_backend b\nbackend b\n balance hdr(x)\n server-template s 1-3 a.b:80 check inter 1s\n",
		"vrrp_instance a {\n virtual_ipaddress {\n 192.0.2.1/24 dev x\n }\n track_script { x }\n}\nvirtual_server 192.0.2.1 80 { real_server 192.0.2.2 80 { weight 1 } }\n",
		"http { map $a $b { default 1; } server { listen 80; server_name ~^a .b c.*; if ($host = a) { return 301 $scheme://b; } location ~ \\.(a|b)$ { rewrite ^/(.*) /$1 break; proxy_pass http://a:80/b; } } }",
		"http { map $host $b { hostnames; .a.b c; x.y \"\"; default 192.0.2.9:80; } upstream c { server 192.0.2.1; } server { listen 80; location /x { proxy_pass http://$b; } } }",
		"http { map $arg_v $b { a http://c; default http://192.0.2.9; } server { listen 80; location / { proxy_pass $b; } } }",
		"server { location / { proxy_cache a; proxy_cache_valid; proxy_cookie_flags; proxy_pass http://a; } location /b { root /b; fastcgi_param; fastcgi_pass a:1; } }\nserver {\n}",
		"fcgi-app a\n docroot /a\n set-param\n set-param a\\\"b c\nlisten b\n mode http\n bind :80\n use-fcgi-app a\n server s 192.0.2.1:9000\n",
		"stream { server { listen 1; proxy_pass \"a:${x}\"; } }",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		res, err := alone(data)
		if err != nil {
			return
		}
		if _, found := config.ParseFile("edge.hcl", res.Text); found.HasErrors() {
			t.Errorf("%q became what does not load: %v\n%s", data, found, res.Text)
		}
	})
}

// Each conditional change of the same header doubles the routes. The import gives up early, and writes a file that is valid and lets nobody past the rules.
func TestTooManyCombinationsOfRulesEndInAClosedRoute(t *testing.T) {
	for _, n := range []int{10, 300} {
		text := "listen a\n mode http\n bind :80\n server s 192.0.2.1:80\n"
		for i := range n {
			text += fmt.Sprintf(" http-request add-header X-A %d if { hdr(y-%[1]d) 1 }\n", i)
		}
		res, err := alone([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if res.Found.HasErrors() {
			t.Errorf("%d rules: %s", n, res.Found[0].Summary)
		}
		if len(res.Notes) != 3 || !strings.Contains(string(res.Text), "route \"undecided\" {\n    respond { status = 503 }") {
			t.Errorf("%d rules: got %d notes, want one besides those of every proxy, and a last route that responds with 503", n, len(res.Notes))
		}
	}
}

func TestEachSiteOfNginxKeepsItsFile(t *testing.T) {
	sites := map[string]string{
		"sites/default":   "server { listen 80 default_server; return 444; }",
		"sites/blog.conf": "upstream blog { server 192.0.2.1; }\nserver { listen 80; server_name blog.example.com; location / { proxy_pass http://blog; } }",
		"sites/shop":      "server { listen 80; server_name .example.com; location /a/ { proxy_pass http://192.0.2.2; } }",
	}
	res, err := Import([]File{{Name: "nginx.conf", Data: []byte("events {}\nhttp {\ninclude sites/*;\n}\n")}}, Options{
		Sites: true, Env: func(string) (string, bool) { return "", false }, List: nothing,
		Read: func(path string) ([]byte, error) { return []byte(sites[path]), nil },
		Glob: func(string) []string { return slices.Sorted(maps.Keys(sites)) },
	})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string][]string{
		"edge.hcl": {`frontend "http"`}, "sites/default.hcl": {`"*"`, "drop"},
		"sites/blog.hcl": {`"blog.example.com"`, `backend "blog" {`}, "sites/shop.hcl": {`["example.com", "*.example.com"]`, "192.0.2.2:80"},
	}
	files := config.SplitFiles(res.Text)
	for _, f := range files {
		if want[f.Name] == nil || slices.ContainsFunc(want[f.Name], func(s string) bool { return !strings.Contains(string(f.Text), s) }) {
			t.Errorf("%s lacks one of %q:\n%s", f.Name, want[f.Name], f.Text)
		}
	}
	if len(files) != len(want) {
		t.Errorf("got %d files:\n%s", len(files), res.Text)
	}
}

// A database behind HAProxy is served by its checks and its order of servers.
func TestChecksAndBackupsKeepTheirMeaning(t *testing.T) {
	const two = "server b 192.0.2.2:80 backup\nserver c 192.0.2.3:80 backup\n"
	const talk = "option tcp-check\ntcp-check send %s\\r\\n\ntcp-check expect string +%s\ntcp-check send info\\ replication\\r\\n\ntcp-check expect string %s\n"
	for lines, want := range map[string]string{
		two:                         `backups = "first"`,
		"option allbackups\n" + two: `"168h" } check`,
		"timeout check 10s\n":       `timeout = "10s"`,
		"default-server port 81 check-send-proxy\n":                `proxy_header = true`,
		fmt.Sprintf(talk, `AUTH\ ann\ pw`, "OK", "role:master"):    `user = "ann"`,
		fmt.Sprintf(talk, "PING", "PONG", "master_link_status:up"): "master_link_status",
		"tcp-request content reject if !HTTP\n":                    "not converted",
	} {
		res, err := alone([]byte("listen db\nmode tcp\nbind :80\n" + lines + "server a 192.0.2.1:80 check\n"))
		if err != nil || res.Found.HasErrors() || !strings.Contains(strings.Join(strings.Fields(string(res.Text)), " "), want) {
			t.Errorf("%s: want %s in\n%s%v", lines, want, res.Text, res.Found)
		}
	}
}

func TestAResultBeyondTheLimitsNeedsADecision(t *testing.T) {
	var text strings.Builder
	for i := range limits.VIPs + 1 {
		fmt.Fprintf(&text, "vrrp_instance v%d {\ninterface eth0\nvirtual_ipaddress { 198.18.%d.%d/15 }\n}\n", i, i/200, 1+i%200)
	}
	res, err := alone([]byte(text.String()))
	if err != nil || res.Found.HasErrors() || res.Notes[0].Kind != draft.Decide || strings.Count(string(res.Text), "\nvip ") != limits.VIPs {
		t.Errorf("got %v, %v and %v, want a decision about one vip", err, res.Found, res.Notes[0])
	}
}
