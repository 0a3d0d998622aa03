package main

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/skeinlb/skein/test/bench/load"
)

// realRow is a site as people configure it, with its load.
type realRow struct {
	name    string
	sites   map[string]snippets // by peer; one that is missing cannot do it
	server  string              // "": the origin
	job     load.Job
	refused string // This request must get the status refusal, which shows that the rules are in force.
	refusal int    // 0 means 403.

	scheme      string                      // of the server; "" means http
	environment []string                    // of the proxies
	group       func(*http.Response) string // It is set where the proxy chooses the group of a handshake.

	moreFiles map[string]string    // The proxies find these beside their configurations.
	prepare   func(*realRow) error // It completes a row that takes long to make, and may be nil.

	newRequest func() ([]byte, error) // If it is set, no proxy gets a request twice.
	warm       int                    // Each of four turns before the rounds has so many requests.
}

// snippets go into the files of peers/real.
type snippets struct{ site, top string }

// each writes a format for each word.
func each(words []string, format, separator string) string {
	var all []string
	for _, w := range words {
		all = append(all, fmt.Sprintf(format, w))
	}
	return strings.Join(all, separator)
}

func crawlerNames(n int) (names []string) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range n {
		name := make([]byte, 6)
		for k := range name {
			name[k] = byte('a' + random.IntN(26))
		}
		names = append(names, string(name)+[]string{"bot", "spider", ""}[i%3])
	}
	slices.Sort(names)
	return names
}

func visits(rate float64, want int, targets ...string) load.Job {
	j := load.Job{Conns: 16, Streams: 4, Rate: rate, Want: want}
	for _, target := range targets {
		head := strings.NewReplacer("%cookie%", "", "Connection: keep-alive\r\n", "").Replace(browser("www.example.com", target))
		j.Requests = append(j.Requests, []byte(head))
	}
	return j
}

func forbid(name, when string) string {
	return fmt.Sprintf("route %q {\nwhen = %s\nrespond { status = 403 }\n}\n", name, when)
}

// crawlerRow refuses n names, of which each of skein's expressions has so many. An import of
// hdr_sub has one in each.
func crawlerRow(name string, n, inOne int) realRow {
	names := crawlerNames(n)
	var expressions []string
	for some := range slices.Chunk(names, inOne) {
		expressions = append(expressions, "(?i)"+strings.Join(some, "|"))
	}
	return realRow{name: name, job: visits(1000, 2000, "/b2000"), refused: get("/b1", "User-Agent: "+strings.ToUpper(names[n-1])), sites: map[string]snippets{
		"skein":   {site: forbid("crawlers", each(expressions, `matches(header["user-agent"], %q)`, " || "))},
		"haproxy": {site: each(names, "acl crawler req.fhdr(user-agent) -m sub -i %s\n", "") + "http-request deny if crawler"},
		"nginx":   {site: `if ($http_user_agent ~* "` + strings.Join(names, "|") + `") { return 403; }`},
	}}
}

func mapRow() realRow {
	names := crawlerNames(600)
	return realRow{name: "600 patterns in a map", job: visits(500, 2000, "/b2000"), sites: map[string]snippets{
		"skein": {
			`request_headers { set = { X-Crawler = "${map("crawlers")}" } }`,
			"map \"crawlers\" {\nkey = header[\"user-agent\"]\npatterns = {" + each(names, `"(?i)%s" = "yes"`, "\n") + "}\n}",
		},
		"haproxy": {site: "http-request set-header X-Crawler %[req.fhdr(user-agent),lower,map_sub(crawlers.map)]"},
		"nginx":   {"proxy_set_header X-Crawler $crawler;", "map $http_user_agent $crawler {" + each(names, "~*%s yes;", "\n") + "}"},
	}}
}

func productionRow() realRow {
	closed := []string{`/[.](git|hg|env)`, `[.](sql|bak|old|dist|lock)$`, `/media/.*[.]ph(p|tml)$`, `^/(var|vendor|setup)/`, `/(install|upgrade)[.]txt$`, `(xmlrpc|cron)[.]php`}
	const assets, api = `/(css|js|fonts?|images)/`, `^/api/(v[0-9])/(.*)`
	var routes string
	for i, expression := range closed {
		routes += forbid(fmt.Sprint("closed", i), `matches(path, "(?i)`+expression+`")`)
	}
	return realRow{
		name: "a production site with eight expressions", refused: get("/media/a.PHP"),
		job: visits(2000, 8000, "/garden/furniture/teak-bench/b8000", "/api/v1/basket/b8000", "/static/1700000000/css/b8000", "/media/images/teak-bench/b8000"),
		sites: map[string]snippets{
			"skein": {routes + `limit = "clients"
				sticky "cookie" {}
				route "/api/*" {
					rewrite { replace = ["` + api + `", "/$1/$2"] }
				}
				rule "assets" {
					when = matches(path, "(?i)` + assets + `")
					response_headers { set = { Cache-Control = "max-age=86400" } }
				}
				request_headers { set = { X-Request-ID = "${request_id}" } }
				response_headers { set = { X-Frame-Options = "DENY" } }`, `limit "clients" { rate = "90000/s" }`},
			"haproxy": {site: each(closed, "http-request deny if { path_reg -i '%s' }\n", "") + `cookie SERVER insert indirect nocache
				stick-table type ip size 100k expire 10s store http_req_rate(1s)
				http-request track-sc0 src
				http-request deny if { sc_http_req_rate(0) gt 90000 }
				http-request replace-path ` + api + ` /\1/\2 if { path_beg /api/ }
				http-request set-var(txn.asset) bool(1) if { path_reg -i '` + assets + `' }
				http-request set-header X-Request-ID %[uuid]
				http-response set-header Cache-Control max-age=86400 if { var(txn.asset) -m bool }
				http-response set-header X-Frame-Options DENY`},
			"nginx": {each(closed, "location ~* %q { return 403; }\n", "") + `limit_req zone=clients burst=90000 nodelay;
				location /api/ { rewrite ` + api + ` /$1/$2 break; proxy_pass http://app; }
				location ~* "` + assets + `" { add_header Cache-Control max-age=86400; add_header X-Frame-Options DENY; proxy_pass http://app; }
				proxy_set_header X-Request-ID $request_id;
				add_header X-Frame-Options DENY;`, `limit_req_zone $binary_remote_addr zone=clients:1m rate=90000r/s;`},
		},
	}
}

// realRows returns the rows. dir has the script and the socket of PHP.
func realRows(dir string) []realRow {
	upload, pushing := rowNamed("1 MB upload", 16).job(&peer{}, ""), loopback(messagesPort).String()
	upload.Rate = 80
	return slices.Concat([]realRow{
		{name: "a bare site", job: visits(1000, 2000, "/b2000"), sites: map[string]snippets{"skein": {}, "haproxy": {}, "nginx": {}}},
		crawlerRow("150 names, as imported from `hdr_sub -i`", 150, 1),
		mapRow(),
		crawlerRow("20 names in an expression", 20, 20),
		crawlerRow("150 names in two expressions", 150, 75),
		productionRow(),
		{name: "event streams on a site that compresses", server: pushing, job: load.Job{Conns: 100, Rate: 3000, Messages: load.Events}, sites: map[string]snippets{
			"skein":   {site: `compression = ["gzip"]`},
			"haproxy": {site: "compression algo gzip\ncompression type text/html"},
			"nginx":   {site: "gzip on;"},
		}},
		{name: "WebSockets", server: pushing, job: load.Job{Conns: 500, Rate: 3000, Messages: load.WebSocket}, sites: map[string]snippets{
			"skein": {}, "haproxy": {}, "nginx": {site: "proxy_set_header Upgrade $http_upgrade;"},
		}},
		{name: "buffered uploads of 1 MB", job: upload, sites: map[string]snippets{"skein": {site: "buffer_requests = true"}, "nginx": {}}},
		uploadRow(),
		pageRow("chunks of 4 KB", 150, 200_000, 50, 0),
		streamedGzipRow(),
		grpcStreamRow(),
		jwtRow(),
		cookieRow(),
		{name: "`forward_auth`", job: visits(1000, 2000, "/b2000"), sites: map[string]snippets{
			"skein": {`auth = "login"`, fmt.Sprintf(`forward_auth "login" { url = "http://%v/b0" }`, loopback(originPort))},
			"nginx": {site: "auth_request /b0;"},
		}},
		{name: "PHP", server: "unix:" + dir + "/fpm", job: visits(800, phpBytes, "/blog/first-post"), sites: map[string]snippets{
			"skein": {site: fmt.Sprintf("files { root = %q }\nfastcgi { root = %[1]q }", dir)},
			"nginx": {site: `root ` + dir + `;
				location /blog/ { try_files $uri $uri/ /index.php; }
				location = /index.php {
					fastcgi_param SCRIPT_FILENAME $request_filename;
					` + each(strings.Fields("REQUEST_METHOD REQUEST_URI QUERY_STRING DOCUMENT_ROOT SERVER_NAME REMOTE_ADDR HTTPS"), "fastcgi_param %s $%[1]s;", "\n") + `
					fastcgi_buffer_size 32k;
					fastcgi_buffers 8 32k;
					fastcgi_pass unix:` + dir + `/fpm;
				}`},
		}},
	}, assetRows(dir), handshakeRows())
}
