package importer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/standin"
)

func TestLinesOfNginxReachTheirRoutes(t *testing.T) {
	const (
		php = "server { root /srv; %s; location / { try_files $uri /index.php; }\n" +
			"location ~ \\.php$ { internal; fastcgi_pass 192.0.2.1:9000; } }"
		inner  = "server { root /srv; location / { %s; } }"
		byName = "stream {\nmap $ssl_preread_server_name $u { a.test \"\"; %s 192.0.2.1:443; }\nserver { listen 443; proxy_pass $u; } }"
		nested = `; location ~ b { more_set_headers "B: 2"; }`
	)
	testContrasts(t, []contrast{
		{"stream {\nserver { listen 81; %s proxy_pass 192.0.2.1:1; }\nserver { listen 82; proxy_pass 192.0.2.1:2; } }", "access_log /a.log f;", "", "all servers of"},
		{php, "more_clear_input_headers X-User", "", "X-User"},
		{php, "fastcgi_param HTTP_X_USER $unknown", "", `HTTP_X_USER = ""`},
		{php, "fastcgi_param SCRIPT_FILENAME $dir$fastcgi_script_name", "fastcgi_param SCRIPT_FILENAME $document_root$script", "directory of the programs"},
		{inner, `more_set_headers "A: 1"` + nested + " return 204", nested, `"A" = "1"`},
		{"server { root /srv; %s location / { return 204; } }", `more_set_headers "A: 1"` + nested, nested, `"A" = "1"`},
		{inNginx, `more_set_headers "A: 1"`, `more_set_headers -s 404 "A: 1"`, `"A" = "1"`},
		{inner, "grpc_pass 192.0.2.1:1; location /docs/ { }", "grpc_pass 192.0.2.1:1", `root = "/srv"`},
		{inNginx, "client_body_timeout 5s; send_timeout 5s", "client_body_timeout 5s", `client = "5s"`},
		{inNginx, "proxy_cookie_path /a /b; proxy_cookie_path / /c/", "proxy_cookie_path /a /b; proxy_cookie_path /c /d", "result of an earlier"},
		{php, "server_name ~SHOP", "server_name ~shop", `SERVER_NAME = "~SHOP"`},
		{byName, "default", "b.test", "no client gets access"},
	})
}

func TestFilesBesideNginxAreReadAsItDoes(t *testing.T) {
	t.Chdir(t.TempDir())
	ca, _ := selfSigned(t, 1<<50, "ca")
	files := map[string]string{
		"conf.d/a.conf": "proxy_set_header A b;\ndeny 192.0.2.77;\n",
		"conf.d/b.conf": `include more/*; root /srv;
		server { listen 443 ssl; server_name *.a.test; ssl_verify_client on; ssl_client_certificate ca; }
		server { listen 443 ssl; server_name www.a.test; auth_basic_user_file /nowhere/users;
			location /a { auth_basic A; } location /b { auth_basic B; } }`,
		"more/.old": "server { listen 8123; }",
		"more/new":  "server { listen 8124; }",
		"users":     standin.Htpasswd,
		"ca":        string(ca),
	}
	for name, text := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	given := func(name string) File { return File{name, []byte(files[name])} }
	glob := func(pattern string) []string { found, _ := filepath.Glob(pattern); return found }
	res, err := Import([]File{given("conf.d/a.conf"), given("conf.d/b.conf")}, Options{Read: os.ReadFile, Glob: glob})
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(string(res.Text), res.Notes)
	for part, want := range map[string]bool{
		"8123": false, "8124": true, "has no `deny`": false, "192.0.2.77": true,
		"so users was read": true, "realm of the first": true, "wildcard also has www.a.test": true,
	} {
		if strings.Contains(got, part) != want {
			t.Errorf("want %q: %v, in\n%s", part, want, got)
		}
	}
}

func TestDirectivesOfNginxKeepTheirMeaningTogether(t *testing.T) {
	const pass = " proxy_pass http://192.0.2.1; "
	const secure = " listen 443 ssl; ssl_certificate a.pem; ssl_certificate_key a.key; root /srv; "
	testOutcomes(t, "server {\nlisten 8080; server_name a.test; ", []outcome{
		{"longer variable", "location / {" + pass + "proxy_set_header X $server_name_short; } } map $host $server_name_short { default shop; }", `!a.test_short`},
		{"identity for gRPC", "location / { auth_request /a; auth_request_set $u $upstream_http_x; grpc_set_header X $u; grpc_pass 192.0.2.2:90; } location = /a { internal;" + pass + "} }", `copy_headers = "X"`},
		{"last name below alias", "location /app/ { alias /srv/; try_files $uri /app/index.html; } }", `, "/index.html"\]`},
		{"if with satisfy", "location / { satisfy any; allow 10.0.0.0/8; deny all; auth_basic x; auth_basic_user_file f; if ($request_method = POST) { proxy_pass http://192.0.2.2; }" + pass + "} }", `"POST"`},
		{"last name elsewhere", "location / { root /srv; try_files $uri /b$uri; }\nlocation /b/ {" + pass + "} }", `decide: skein looks for`},
		{"domain with dot", "location / {" + pass + "proxy_cookie_domain .in.test .a.test; } }", `\?in`},
		{"plain port", "} server {" + secure + "listen 8081; server_name b.test; ssl_verify_client optional; ssl_client_certificate ca; } server {" + secure + "server_name c.test; }", `!"http-8081"\] host = "\*"[^{]*"unproven"`},
		{"two variables", `root /srv; if ($p) { return 301 https://a.test; } } map $https$http_x $p { "" 1; default 0; }`, `decide`},
		{"all types", "root /srv; gzip on; gzip_types *; }", `usual types`},
	})
}

func TestVariablesAndRewritesOfNginxAreFollowed(t *testing.T) {
	const pass, run = " proxy_pass http://192.0.2.1; ", " fastcgi_pass 192.0.2.1:9000; "
	const php, script = ` location ~ \.php$ {` + run + "} }", "fastcgi_param SCRIPT_FILENAME $document_root"
	const moves = ` { deny all; } location /f/ { rewrite ^/f/(\w+)$ /private/$1.txt last; } }`
	testOutcomes(t, "server {\nlisten 80; server_name a.test; root /srv; ", []outcome{
		{"set over geo", "if ($uri = /h) { set $b 0; } if ($b) { return 403; } } geo $b { default 1; 10.0.0.0/8 0; }", `10.0.0.0/8`},
		{"two variables", "if ($http_a = $cookie_a) { set $b 1; } if ($b) { return 403; } }", `undecided`},
		{"second alternative", "location ~ ^/admin|^/private" + moves, `undecided`},
		{"other case", "location ~* ^/Private" + moves, `undecided`},
		{"ending in a group", `rewrite ^/v\d+/(.+\.php)$ /$1 last;` + php, `route "programs-2"`},
		{"several scripts", "location / { try_files $uri @r; } location @r { rewrite ^/api/ /api.php last; rewrite ^ /index.php last; }" + php, `api.php last;?: decide`},
		{"query for a script", `rewrite ^/p/(\d+)$ /index.php?id=$1 last; location = /index.php {` + run + script + "/index.php; } }", `"/index.php\?id=`},
		{"large redirected body", "return 308 https://b.test; }", `!1MiB`},
		{"inherited root", "location /p/ { internal; } location / {" + pass + "} }", `internal = true`},
		{"group in the script", `location ~ ^/app/(.+\.php)$ {` + run + script + "/$1; } }", `decide`},
		{"split with a prefix", `fastcgi_split_path_info ^/app(/.+\.php)(.*)$; ` + script + "$fastcgi_script_name;" + php, `decide`},
		{"break before variables", "location /api/ { rewrite ^/api/(.*)$ /new/$1 break; proxy_pass http://192.0.2.1$uri$is_args$args; } }", `"/new`},
		{"headers of a return", `location / { more_set_headers "X: set"; return 204; } }`, `"X" = "set"`},
		{"realm by address", "auth_basic $r; auth_basic_user_file f; location / {" + pass + "} } geo $r { default Staff; 10.0.0.0/8 off; }", `10.0.0.0/8`},
		{"nested below a sibling", "location / { location /a/b/ {" + pass + "} } location /a/ { deny all; } }", `!"/a/b`},
		{"key with an escape", "return 301 https://b.test$n; } map $uri $n { /ü /u; /a /b; }", `%C3%BC`},
		{"idle WebSocket", "send_timeout 10; client_body_timeout 12; location / {" + pass + "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; } }", `tunnel = "1m"`},
		{"case of an upstream", "location / { proxy_pass http://app; } } upstream App { server 192.0.2.1; }", `!app:80`},
		{"one traced location", "location /a { otel_trace on; } } otel_exporter { endpoint 192.0.2.1:4317; }", `!sample = "100%"`},
		{"header of an exporter", "} otel_trace on; otel_exporter { endpoint 192.0.2.1:4317; header K v; }", `decide: skein has no .header`},
		{"removed segment", "rewrite ^/[a-z]+/(.*)$ /$1 last; location ~ admin {" + pass + "} }", `!\]\+\.\*`},
		{"repeated network", "if ($b) { return 403; } } geo $b { 10.0.0.0/8 0; 10.0.0.0/8 1; }", `10.0.0.0/8`},
		{"network as a text", "if ($b = 0) { return 403; } } map $remote_addr $b { default 0; 10.0.0.0/8 1; }", `as a text`},
	})
}
