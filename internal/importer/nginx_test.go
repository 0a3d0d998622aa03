package importer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/importer/standin"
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
