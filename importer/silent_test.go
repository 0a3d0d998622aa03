package importer

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// This file has imports that could differ from their originals without any error.

func TestALocationWithoutARootPassesOnToItsNamedLocation(t *testing.T) {
	const app = " location @app { if ($http_x_bot) { return 403; } limit_req zone=z; proxy_pass http://192.0.2.1; } }"
	const tries = "location / { try_files $uri $uri/ @app; }"
	const login = "try_files $uri @app; } location @login { return 302 /login; } location = /a { internal; proxy_pass http://192.0.2.2; }"
	testOutcomes(t, "limit_req_zone $binary_remote_addr zone=z:1m rate=1r/s;\nserver {\nlisten 80; server_name a.test; ", []outcome{
		{"no files", tries + app, `!files \{|decide`},
		{"its rules", tries + app, `x-bot.*403.*limit = "z".*changed: it has no .root.*to @app`},
		{"own rules too", "location / { deny 192.0.2.7; try_files $uri @app; }" + app, `192.0.2.7.*x-bot`},
		{"of the server", "try_files $uri @app;" + app, `x-bot.*limit = "z".*to @app`},
		{"a root", "root /srv; " + tries + app, `root = "/srv".*otherwise`},
		{"an alias", "location / { alias /srv/; try_files $uri @app; }" + app, `root = "/srv".*otherwise`},
		{"a file as the last name", "location / { try_files $uri /index.html; } }", `nginx/html`},
		{"a program as the last name", `location / { try_files $uri /index.php; } location ~ \.php$ { root /srv; limit_req zone=z; fastcgi_pass 192.0.2.1:9000; } }`, `also counts the files`},
		{"a second named location", "location / { try_files $uri @cache; } location @cache { try_files /c$uri @app; }" + app, `decide: it has no .root`},
		{"its own rewrite", "location / { rewrite ^/a/(.*) /b/$1 break; try_files $uri @app; }" + app, `decide: it has no .root`},
		{"an earlier rewrite", "location /a/ { rewrite ^/a/(.*) /b/$1 last; } location /b/ { try_files $uri @app; }" + app, `decide: it has no .root`},
		{"the page of its limit", "location / { limit_req zone=z; error_page 503 = @login; " + login + app, `page \{[^}]*"/login".*decide: it has no .root`},
		{"the page of its login", "location / { auth_request /a; error_page 401 = @login; " + login + app, `page \{[^}]*"/login".*decide: it has no .root`},
		{"the page of its body limit", "location / { error_page 413 = @login; " + login + app, `decide: it has no .root`},
		{"an if with other servers", "location / { if ($http_upgrade = websocket) { proxy_pass http://192.0.2.3; } " + login + app, `192.0.2.3.*decide: it has no .root`},
		{"an if that responds", "location / { if ($http_x_old) { return 410; } " + login + app, `!files \{|decide`},
		{"a page without a guard", "location / { error_page 502 = @login; " + login + app, `!files \{|decide`},
		{"a login without a page", "location / { auth_request /a; " + login + app, `!files \{|decide`},
		{"internal", "location / { internal; try_files $uri @app; }" + app, `internal = true`},
		{"no file is tried", "location / { try_files /dev/null @app; }" + app, `!has no .root`},
	})
}

func TestFilesStayCompressedUnderSkeinsNamesOfTheirTypes(t *testing.T) {
	const script = "gzip_types application/javascript"
	testOutcomes(t, "server {\nlisten 80; server_name a.test; gzip on; ", []outcome{
		{"files", "root /srv; " + script + " image/x-icon; }", `"application/javascript", "image/x-icon", "text/javascript", "image/vnd.microsoft.icon",? ?\]`},
		{"both names", "root /srv; " + script + " text/javascript; }", `!"text/javascript", "text/javascript"`},
		{"files beside servers", script + "; location /a/ { root /srv; } location /b/ { proxy_pass http://192.0.2.1; } location / { proxy_pass http://192.0.2.2; } }",
			`frontend "http" \{[^{]*"application/javascript", "text/javascript"\].*route "a" \{[^{]*backend = "srv" \} route "b" \{[^{]*backend = "192.0.2.1" response_headers`},
		{"no scripts", "root /srv; gzip_types text/css; }", `!javascript`},
		{"a server", script + "; location / { proxy_pass http://192.0.2.1; } }", `!text/javascript`},
	})
}

func TestRoutingBySNINeedsADecisionWhereHTTP2IsNew(t *testing.T) {
	const bind, asks = " ; bind :443 ssl crt a.pem", `decide: skein offers HTTP/2`
	const route = " ; use_backend a if { ssl_fc_sni a.test }"
	testOutcomes(t, "defaults ; mode http ; backend a"+toServer+" ; backend b"+toServer+" ; frontend f ; default_backend b", []outcome{
		{"a condition", bind + route, `sni == "a.test".*` + asks},
		{"an acl", bind + " ; acl n ssl_fc_sni_end .a.test ; use_backend a if !n", asks},
		{"a map", bind + " ; use_backend %[ssl_fc_sni,map_end(hosts)]", asks},
		{"a variable", bind + onRequest + "set-var(txn.n) ssl_fc_sni ; use_backend a if { var(txn.n) -m str a.test }", asks},
		{"a server", bind + " ; use_backend c if { path /c } ; backend c ; use-server s if { ssl_fc_sni a.test }" + toServer, asks},
		{"alpn", bind + " alpn h2,http/1.1" + route, "!" + asks},
		{"npn", bind + " npn http/1.1" + route, "!" + asks},
		{"no-alpn", bind + " no-alpn ; bind :80" + route, "!" + asks},
		{"mode tcp", " ; bind :80 ; listen t ; mode tcp" + bind + toServer + " ; use-server s if { ssl_fc_sni a.test }", "!" + asks},
		{"only a header", bind + onRequest + "set-header X-Name %[ssl_fc_sni] ; use_backend a if { hdr(host) a.test }", "!" + asks},
		{"another variable", bind + onRequest + "set-var(txn.n) path ; use_backend a if { var(txn.n) -m str /a }", "!" + asks},
	})
}

// decisions returns the lines and the advice of an import's decisions.
func decisions(t *testing.T, vrrp bool, texts ...string) (all []string) {
	t.Helper()
	var files []File
	for i, text := range texts {
		files = append(files, File{Name: fmt.Sprint("lb", i), Data: []byte(strings.ReplaceAll(text, " ; ", "\n") + "\n")})
	}
	res, err := Import(files, Options{VRRP: vrrp, Read: func(string) ([]byte, error) { return nil, os.ErrNotExist }, Glob: nothing, List: nothing})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range res.Notes {
		if n.Kind == draft.Decide {
			all = append(all, n.What+": "+n.Way)
		}
	}
	return all
}

func TestAnotherTTLNeedsADecisionToJoinAGroup(t *testing.T) {
	const first = "virtual_router_id 5 ; unicast_src_ip 192.0.2.1 ; unicast_peer { 192.0.2.2 } ; "
	const second = "virtual_router_id 5 ; unicast_src_ip 192.0.2.2 ; unicast_peer { 192.0.2.1 } ; "
	for name, c := range map[string]struct {
		vrrp, asks bool
		one, other string
	}{
		"on the first host":  {true, true, first + "unicast_ttl 64", second},
		"on the second host": {true, true, first, second + "unicast_ttl 64"},
		"255":                {true, false, first + "unicast_ttl 255", second},
		"multicast":          {true, false, "virtual_router_id 5 ; unicast_ttl 64", "virtual_router_id 5"},
		"without --vrrp":     {false, false, first + "unicast_ttl 64", second},
	} {
		got := decisions(t, c.vrrp, instanceWith(c.one), instanceWith(c.other))
		if slices.ContainsFunc(got, func(d string) bool { return strings.Contains(d, "unicast_ttl") }) != c.asks {
			t.Errorf("%s: the decisions are %q", name, got)
		}
	}
}

func TestAScriptThatWatchesTheProxyAsksForItsFile(t *testing.T) {
	watches := "vrrp_script c { ; script \"killall -0 haproxy\" ; } ; " + instanceWith("track_script { c }")
	if got := decisions(t, false, watches); len(got) != 1 || !strings.Contains(got[0], "import that balancer's file") {
		t.Errorf("alone: %q", got)
	}
	if got := decisions(t, false, watches, "listen l ; mode http ; bind :80"+toServer); got != nil {
		t.Errorf("with that file: %q", got)
	}
}

func TestAnExpressionThatNamesACapitalKeepsItsCase(t *testing.T) {
	testOutcomes(t, "server {\nlisten 80; location / { proxy_pass http://192.0.2.1; } location ", []outcome{
		{"a capital", "~ /(README|CHANGELOG) { deny all; } }", `"\(\?-i\)/\(README`},
		{"any case", "~* /README { deny all; } }", `!\?-i`},
		{"a class", "~ ^/orders/[A-Z0-9]+ { deny all; } }", `!\?-i`},
		{"small letters", "~ ^/admin/ { deny all; } }", `!\?-i`},
	})
}

func TestAProtectedDirectoryPageKeepsAllSites(t *testing.T) {
	const pass = "proxy_pass http://192.0.2.1; "
	const sites = `(site "[^"]*[ab].test".*){2}`
	const rest = "location / { " + pass + "} }\nserver { listen 80; server_name b.test; access_log /var/log/b.log; location / { " + pass + "} }"
	testOutcomes(t, "server {\nlisten 80; server_name a.test; access_log /var/log/a.log; location = ", []outcome{
		{"a drop", "/ { return 444; } " + rest, sites},
		{"a refusal", "/ { return 403; } " + rest, sites},
		{"addresses", "/status/ { allow 10.0.0.0/8; deny all; " + pass + "} " + rest, sites},
	})
}

func TestAnImportThatLosesItsSitesNeedsADecision(t *testing.T) {
	testOutcomes(t, "server {\nlisten 80; server_name *.org *.a.b.example.org; return 301 /a; }\n", []outcome{
		{"wildcards", "server { listen 80; server_name *.example.org *.b.example.org; return 301 /b; }", `decide: it became one file`},
	})
}
