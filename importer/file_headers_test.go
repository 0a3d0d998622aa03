package importer

import (
	"strings"
	"testing"
)

// nginx searches a location again for an index and for the last name of `try_files`, and sends the
// headers of that location. test/importer asks nginx itself.
func TestAnIndexAndAFallbackGetTheHeadersOfTheirLocation(t *testing.T) {
	const (
		server   = "server { listen 80; server_name a.test; root /srv; %s }"
		fallback = "location / { try_files $uri /start.html; } "
		start    = "location = /start.html { expires -1; } "
		pages    = `location ~ \.html$ { expires -1; } `
		noCache  = ` response_headers { set = { "Cache-Control" = "no-cache" } not_on_errors = "Cache-Control" }`
		app      = "location @app { proxy_pass http://192.0.2.1; proxy_redirect off; "
	)
	testContrasts(t, []contrast{
		{server, fallback + start, "location / { try_files $uri /start.html =404; } " + start, `rule "start.html" { path = "/start.html"` + noCache},
		{server, fallback + pages, fallback + "expires -1;" + pages, `rule "start.html" { path = "/start.html"` + noCache},
		{server, "location = /docs/index.html { expires -1; }", "location = /docs/other.html { expires -1; }", `rule "`},
		{server, "location /index.html { expires -1; }", "location / { try_files $uri =404; } location /index.html { expires -1; }", `rule "`},
		{server, "index a.html;" + pages, "index a.htm;" + pages, `when = matches(path, "/a\\.html$")` + noCache},
		{server, pages + "location ^~ /raw/ { }", pages + "location /raw/ { }", `&& !starts_with(path, "/raw/")`},
		{server, `location ~ ^/old/ { } location ~ \.css$ { } ` + pages, pages + `location ~ ^/old/ { }`, `matches(path, "/index\\.html$") && !matches(path, "^/old/") response`},
		{server, `location ~ ^/docs/.*\.html$ { expires -1; }`, `location ~ ^/docs/ { expires -1; }`, `matches(path, "/index\\.html$") && matches(path, "^/docs/`},
		{server, "add_header X-A a;" + fallback + "location = /start.html { add_header X-B b; }", "add_header X-A a;" + fallback + start, `path = "/start.html" response_headers { remove = "X-A"`},
		{server, fallback + start + "if ($http_old) { return 301 /; }", fallback + start, `when = backend != ""`},
		{server, fallback + start + "location /b/ { try_files /start.html =404; }", fallback + start, "changed: it also applies where `try_files` finds"},
		{server, fallback + `location = /start.html { if ($arg_a) { expires -1; } add_header X-B b; }`, fallback + start, "changed: requests without a file get the response headers of this location"},
		{server, "location / { expires -1; try_files $uri @app; } " + app + "}", "expires -1; location / { try_files $uri @app; } " + app + "}", `when = backend != "192.0.2.1" set = { "Cache-Control"`},
		{server, "location / { try_files $uri @app; } " + app + "add_header X-B b; }", "location / { try_files $uri @app; } " + app + "}", `when = backend == "192.0.2.1" add = { "X-B"`},
		{server, "location / { try_files $uri @app; } " + app + "proxy_hide_header X-C; }", "location / { try_files $uri @app; } " + app + "}", `response_headers { remove = "X-C" }`},
		{server, "location / { try_files $uri @app; } " + app + "proxy_hide_header ETag; }", "location / { try_files $uri @app; } " + app + "proxy_hide_header X-C; }", `when = backend == "192.0.2.1" remove = "`},
		{server, "location = / { } location ~ ^/index { expires -1; }", "location = /a { } location ~ ^/ { expires -1; }", `rule "index.html"`},
		{server, "location / { try_files $uri /a/; } location /a/ { expires -1; }", "location / { try_files $uri /a/; } location /a/ { }", "changed: requests without a file"},
		{server, pages + "location /b/ { add_header X-B b; }", pages + "location ^~ /b/ { add_header X-B b; }", `remove = "X-B"`},
		{server, "location = /b/index.html { } location /b/ { add_header X-B b; }", "location = /index.html { } location /b/ { add_header X-B b; }", `remove = "X-B"`},
	})
	if got := importWith(t, server, fallback+start); strings.Count(got, "no-cache") != 1 || strings.Contains(got, "requests without a file") {
		t.Errorf("want the header once, and no remark about it, in\n%s", got)
	}
}

// All rules that match apply, so that of a file has to stay with the hosts of its server.
func TestTheRuleOfAFileStaysWithItsServer(t *testing.T) {
	const start = " root /srv; location = /index.html { expires -1; } }\n"
	const other = "server { listen 80; server_name b.test; root /b; }\n"
	const rule = `rule "index.html" { path = "/index.html" response_headers`
	for servers, want := range map[string]string{
		other + "server { listen 80; server_name a.test;" + start:               `host = "a.test" ` + rule,
		other + "server { listen 80; server_name *.test;" + start:               `host = "*.test" ` + rule,
		other + "server { listen 80 default_server;" + start:                    `host = "*" ` + rule,
		other + "server { listen 80; server_name ~^[ab]\\.;" + start:            `when = matches(host, "^[ab]\\.") response_headers`,
		"server { listen 80; root /b; }\nserver { listen 192.0.2.1:80;" + start: `path = "/index.html" when = in_cidr(destination, ["192.0.2.1"]) response_headers`,
		"server { listen 192.0.2.1:80; root /b; }\nserver { listen 80;" + start: `when = !in_cidr(destination, ["192.0.2.1"]) response_headers`,
	} {
		res := importBeside(t, nil, servers)
		if text := singleSpaced(res.Text); strings.Count(text, `rule "`) != 1 || !strings.Contains(text, want) {
			t.Errorf("want one rule, and %s in\n%s", want, res.Text)
		}
	}
}
