//go:build e2e

package importer_test

import (
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer"
	"github.com/skeinlb/skein/importer/verify"
)

// Each case has the lines of a server, and requests. Those with a "!" may need a decision, and get
// 503 until then.
func TestDirectivesCombineAsInNginx(t *testing.T) {
	t.Parallel()
	w := newStand(t)
	short := strings.NewReplacer("ONE", "proxy_pass http://127.0.0.1:9001", "TWO", "proxy_pass http://127.0.0.1:9002",
		"DIR", site, "PHP", "include params; fastcgi_pass unix:"+site+"/fpm.sock; fastcgi_param SCRIPT_FILENAME")
	const around = `events {} http { access_log off; proxy_set_header Host $host; root DIR/site;
		map $http_x_a $hex { default 0; "~^[a-f]*$" 1; }
		map $http_x_a $most { default 127.0.0.1:9001; b ""; }
		map $http_x_a $few { a 127.0.0.1:9001; }
		server { server_name a; `
	for name, c := range map[string][2]string{
		"first parameter":      {`if ($args ~ "(^|&)a=") { return 403; } return 204;`, "/?a=1, /?b&a=1, /?ba=1, /"},
		"anchors in a query":   {`if ($args ~ "^a=|^b=|c=|^$") { return 403; } return 204;`, "/?b=1, /?x&c=1, /?x&b=1, /"},
		"look-ahead":           {`location / { rewrite ^/(?!api)(.*)$ /app/$1 break; ONE; }`, "/shop, /about, /api"},
		"escapes in rewrite":   {`rewrite "^/a b$" /n permanent; rewrite ^/ü/(.*)$ /n/$1 permanent; rewrite ^/ö$ /n last; location / { ONE; }`, "/a%20b, /%C3%BC/x, /%C3%B6"},
		"alternatives":         {`location / { rewrite ^/old|^/legacy$ /new break; ONE; }`, "/old/x"},
		"high bytes":           {`location ~ ^/caf\xC3\xA9/ { deny all; } location / { ONE; }`, "/caf%C3%A9/x, /caf%C3%A8/x"},
		"backslashes":          {`location ~ \\.sql$ { deny all; } location / { ONE; }`, "/a.sql"},
		"inner allow":          {`location / { deny all; limit_except GET { allow all; } ONE; }`, "/, POST /"},
		"inner allow, server":  {`deny all; location / { limit_except GET { allow all; } ONE; }`, "/, POST /"},
		"script below alias":   {`location /p/ { alias DIR/site/admin/; location ~ \.php$ { PHP $request_filename; } }`, "!/p/index.php"},
		"fixed script":         {`location / { PHP $document_root/admin/index.php; }`, "/x"},
		"scripts below root":   {`location ~ \.php$ { PHP $document_root/admin$fastcgi_script_name; }`, "/index.php"},
		"named script":         {`location / { try_files $uri @app; } location @app { PHP DIR/site/login.php; }`, "/x"},
		"other script":         {`location / { try_files $uri /index.php; } location = /index.php { PHP DIR/site/login.php; }`, "/x"},
		"look-behind":          {`location ~ ^/a.*(?<!n)$ { limit_except GET { deny all; } ONE; } location / { ONE; }`, "!POST /a, /b"},
		"repeated name":        {`return 403; } server { server_name a; return 204;`, "/"},
		"page of 503":          {`error_page 502 /readme.txt; error_page 503 /said.html; location /a { return 503; }`, "/a"},
		"socket":               {`location /a/ { proxy_pass http://unix:DIR/app.sock:; }`, "/a/b"},
		"no file":              {`location / { if (!-f $request_filename) { rewrite ^ /said.html last; } }`, "/css/, /x"},
		"hidden header":        {`fastcgi_hide_header X-Secret; location / { ONE; }`, "/"},
		"empty entry":          {`location / { proxy_pass http://$most; }`, "/, !/ | X-A: b"},
		"no entry":             {`location /a { proxy_pass http://$few; } location / { TWO; }`, "/a, /a | X-A: a"},
		"empty key":            {`if ($hex = 0) { return 403; } return 200 "said $hex";`, "/, / | X-A: a"},
		"nested ^~":            {`location /a/ { location ^~ /a/u/ { deny all; } location ~ \.x$ { ONE; } }`, "/a/u/b.x, /a/b.x"},
		"outside of ^~":        {`location / { location ^~ /s/ { ONE; } } location ~ \.x$ { deny all; }`, "/s/a.x, /s/a"},
		"exact sibling":        {`location = /a/b { ONE; } location /a/ { ONE; location ~ \.x$ { deny all; } }`, "/a/b.x"},
		"late anchor":          {`if ($args ~ ".*(^|&)a=") { return 403; } return 204;`, "/?a=1, /?ba=1"},
		"deepest expression":   {`location /a/ { location ~ \.x$ { ONE; } location /a/b/ { location ~ \.x$ { deny all; } } }`, "/a/b/c.x, /a/c.x"},
		"rewrite into ^~":      {`location /go { rewrite ^ /a/b.x last; } location ^~ /a/ { ONE; location ~ \.x$ { deny all; } }`, "/go"},
		"rewrite, nested ^~":   {`rewrite ^/go /a/u/b.x last; location /a/ { location ^~ /a/u/ { deny all; } location ~ \.x$ { ONE; } }`, "/go"},
		"rewrite, nested ~":    {`rewrite ^/go /a.x last; location ~ ^/a { ONE; location ~ \.x$ { deny all; } }`, "/go"},
		"rewrite, unknown ~":   {`rewrite ^/go /a last; location ~ ^/a.*(?<!n)$ { deny all; } location / { ONE; }`, "!/go"},
		"if on the new path":   {`rewrite ^/o/(.*)$ /n/$1 last; rewrite ^/go /n/a last; rewrite ^/p(.)$ /n/$1 last; location /n/ { if ($uri ~ ^/n/a) { return 403; } ONE; }`, "/o/a, /o/b, /go, !/pa"},
		"return after break":   {`location / { rewrite ^/d/(.*)$ /m/$1 break; return 403; ONE; }`, "/d/a, /e"},
		"break for some":       {`location /a/ { rewrite ^/a/o/(.*)$ /l/$1 break; ONE/v1/; }`, "/a/u, /a/o/u"},
		"last if":              {`location / { if ($arg_a) { ONE; } if ($arg_b) { TWO; } ONE; }`, "/?a=1&b=1, /?a=1"},
		"chain":                {`rewrite ^/a$ /b; rewrite ^/d$ /e; rewrite ^/b$ /c; location / { ONE; }`, "!/a, /b, /d"},
		"query dropped":        {`rewrite ^/(.*)$ https://n.test/$1? permanent;`, "/a?x=1"},
		"query dropped, host":  {`rewrite ^(.*)$ https://$host$1? permanent;`, "/a?x=1"},
		"path in a query":      {`rewrite ^/(.*)$ https://n.test/s?h=$host&q=$1 redirect;`, "/a?x=1"},
		"path in a name":       {`rewrite ^/(.*)$ https://n.test/user-$1 redirect;`, "/a?x=1"},
		"group before query":   {`rewrite ^/(.*)/(.*)$ /n/$1-$2 permanent;`, "/a/b?r=/c"},
		"set before rewrite":   {`set $v a; location /x { set $v b; rewrite ^ /y last; } location /y { return 200 "said $v"; }`, "!/x"},
		"redirect before deny": {`deny all; location /o { rewrite ^ https://n.test/ permanent; }`, "/o, /a"},
		"cookie expressions": {`location / { proxy_pass http://127.0.0.1:81; proxy_cookie_domain ~^(.+)$ n.test; proxy_cookie_path ~^/b|^/app /; } }
			server { listen 81; add_header Set-Cookie "s=1; Domain=in.test; Path=/app/x; Secure"; return 204;`, "/?cookie="},
	} {
		t.Run(name, func(t *testing.T) {
			res := w.imported(t, idea{
				files:  []importer.File{{Name: "nginx.conf", Data: []byte(short.Replace(around + c[0] + "} }"))}},
				beside: []importer.File{{Name: "params", Data: []byte(leastParams)}},
			})
			asked := strings.Split(c[1], ", ")
			var lines []string
			for _, q := range asked {
				if q = strings.TrimPrefix(q, "!"); q[0] == '/' {
					q = "GET " + q
				}
				lines = append(lines, strings.Replace(q, "/", "http://a/", 1))
			}
			theirs, ours := w.play(t, "nginx.conf", res, lines)
			for i, line := range lines {
				a, b := verify.NewJudge(res).Align(line, theirs[i], ours[i])
				if closed := asked[i][0] == '!' && undecided(res) && strings.HasPrefix(b, "503"); a != b && !closed {
					t.Errorf("%s\n-- it: %s\n-- skein: %s", line, a, b)
				}
			}
		})
	}
}

const leastParams = `fastcgi_param REQUEST_METHOD $request_method; fastcgi_param REQUEST_URI $request_uri;
	fastcgi_param SERVER_PROTOCOL $server_protocol; fastcgi_param SERVER_NAME $server_name;`
