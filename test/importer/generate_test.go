//go:build e2e

package importer_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/standin"
	"github.com/skeinlb/skein/importer/verify"
)

// node is a line of a generated configuration, or a block with the lines within it. The file stays
// valid when any node that is not fixed is left out.
type node struct {
	open, close string
	inner       []node
	fixed       bool
}

func (n node) String() string {
	var text strings.Builder
	text.WriteString(n.open + "\n")
	for _, i := range n.inner {
		text.WriteString(i.String())
	}
	if n.close != "" {
		text.WriteString(n.close + "\n")
	}
	return text.String()
}

// smaller returns each tree that has one node less than n.
func (n node) smaller() (all []node) {
	for i, inner := range n.inner {
		other := n
		if other.inner = slices.Delete(slices.Clone(n.inner), i, i+1); !inner.fixed {
			all = append(all, other)
		}
		for _, less := range inner.smaller() {
			other.inner = slices.Clone(n.inner)
			other.inner[i] = less
			all = append(all, other)
		}
	}
	return all
}

type generator struct{ *rand.Rand }

func (g generator) one(all ...string) string { return all[g.IntN(len(all))] }

// some returns each of the lines with a chance of one in n.
func (g generator) some(n int, lines ...string) (all []node) {
	for _, l := range lines {
		if g.IntN(n) == 0 {
			all = append(all, node{open: l})
		}
	}
	return all
}

func (g generator) server() string { return fmt.Sprint("127.0.0.1:", 9001+g.IntN(4)) }

const errorFile = "HTTP/1.1 403 Forbidden\r\nContent-Type: text/plain\r\nContent-Length: 7\r\n\r\nsaid no"

func (g generator) nginx() node {
	top := node{open: `events {}
http {
access_log off;
client_body_temp_path body;
map $arg_v $mark { "" ""; 1 one; default other; }
map $http_x_team $to { blue 127.0.0.1:9002; default 127.0.0.1:9003; }
geo $office { default 0; 198.18.0.0/24 1; }
map $office $guest { 1 ""; default "guest-$arg_v"; }
map $http_x_team $stranger { blue 0; ~^green 0; default 1; }
map $arg_key $keyed { "" ""; default "$arg_key $binary_remote_addr"; }
map $office $outsider { 1 ""; default $cookie_key; }
limit_req_zone ` + g.one("$http_x_key", "$arg_key", "$cookie_key", "$http_x_key$arg_key", "$keyed", "$outsider") +
		` zone=keys:64k rate=1r/m;
server { listen 80; listen 81; server_name first.example.com; return 404; }`, close: "}"}
	top.inner = g.nginxSettings(8)
	defaults := [2]int{g.IntN(4), g.IntN(4)}
	realIP := g.nginxRealIP()
	names := []string{
		g.one("www.example.com", "www.example.com", "*.example.com", "www.*", `~^(www|other)\.`, "WWW.example.com www.example.org"),
		g.one("shop.example.com", "shop.example.com", ".shop.example.com", ".com", "shop.* *.org", `~^[a-s]+\.example\.com$`, `~SHOP`),
	}
	for i, name := range names {
		s := node{open: "server {\nserver_name " + name + ";\nroot " + site + "/site;", close: "}"}
		for j, port := range []string{"80", "81"} {
			if defaults[j] == i {
				port += " default_server"
			}
			s.open += "\nlisten " + port + ";"
		}
		if g.IntN(6) == 0 {
			realIP = g.nginxRealIP()
		}
		s.inner = slices.Concat(realIP, g.nginxSettings(5), g.some(8, g.nginxIf()))
		pages := g.some(4, "error_page "+g.one("403", "403 503", "413")+" /said.html;")
		places := []string{"/", "/admin", "/admin/", "= /login.php", "^~ /css/", `~ \.php$`, `~* \.txt$`, "/api/"}
		if g.IntN(3) == 0 {
			s.inner = append(s.inner, g.nginxPHP()...)
			places = slices.DeleteFunc(places, func(p string) bool { return p == "/" || p == `~ \.php$` })
		}
		for _, at := range g.Perm(len(places))[:1+g.IntN(4)] {
			s.inner = append(s.inner, g.nginxLocation(places[at]))
		}
		s.inner = append(s.inner, g.some(4, "location /en/ { rewrite ^/en/(.*)$ /$1 last; }")...)
		for _, p := range pages {
			p.open += " location = /said.html { allow all; auth_basic off; client_max_body_size 0; }"
			s.inner = append(s.inner, p)
		}
		top.inner = append(top.inner, s)
	}
	return top
}

func (g generator) nginxRealIP() []node {
	return g.some(2, "set_real_ip_from 127.0.0.1; "+g.one("", "real_ip_header X-Forwarded-For;",
		"real_ip_header X-Forwarded-For; real_ip_recursive on;", "real_ip_header X-Client;"))
}

func (g generator) nginxSettings(rarity int) []node {
	return g.some(rarity,
		g.one("allow 127.0.0.0/8; deny all;", "deny 198.18.0.7;", "allow 198.18.0.0/24; deny all;", "allow all;"),
		g.one("auth_basic staff; auth_basic_user_file users;", "auth_basic off;"),
		"client_max_body_size "+g.one("1k", "0", "10k")+";",
		"limit_req zone=keys"+g.one("", " burst=1 nodelay", " burst=2 nodelay")+";",
		"add_header "+g.one("X-A 1", "X-B 2 always", "X-C $mark")+";",
		"proxy_set_header "+g.one("Host $host", "X-Mark $mark", "X-Mark $guest", `X-Team ""`)+";")
}

func (g generator) nginxIf() string {
	if g.IntN(3) > 0 {
		return "if (" + g.nginxCondition() + ") { return 403; }"
	}
	return `set $n ""; if (` + g.nginxCondition() + ") { set $n a; } if (" + g.nginxCondition() +
		`) { set $n "${n}b"; } if (` + g.one("$n = ab", "$n", "$n != a") + ") { return 403; }"
}

func (g generator) nginxCondition() string {
	return g.one("$stranger", "$arg_v", "$guest", "$office", "$request_method = POST", "$arg_v = 1", "$arg_v != 1", "$cookie_ID", "$http_x_team != blue",
		"$http_x_team ~* RED", "$request_uri ~ admin", `$request_uri ~ "//"`, "$http_host != www.example.com", "$ssl_client_s_dn")
}

func (g generator) nginxLocation(place string) node {
	pass := "proxy_pass http://" + g.server()
	switch {
	case strings.Contains(place, "php"):
		pass = g.one(pass+";", "deny all;", toPHP)
	case strings.HasSuffix(place, "/"):
		pass = g.one(pass+";", pass+";", pass+"/v2/;", "return 200 said;", "return 301 /moved;")
	default:
		pass = g.one(pass+";", pass+";", "proxy_set_header Host $host; proxy_pass http://$to;", "return 403;", "")
	}
	l := g.nginxBlock(place, pass)
	if place == "/admin/" && g.IntN(3) == 0 {
		l.inner = append(l.inner, g.nginxLocation("/admin/open/"))
	}
	return l
}

const toPHP = "include /etc/nginx/fastcgi_params; " +
	"fastcgi_param SCRIPT_FILENAME $document_root$fastcgi_script_name; fastcgi_pass unix:" + site + "/fpm.sock;"

// nginxPHP returns the lines of a site with files, programs and a front controller.
func (g generator) nginxPHP() []node {
	const split = `fastcgi_split_path_info ^(.+\.php)(/.*)$; `
	programs := g.nginxBlock(`~ \.php$`, g.one("", "try_files $uri =404; ", "try_files $uri /index.php =404; ",
		"if (!-f $request_filename) { return 404; } ")+toPHP)
	if g.IntN(3) == 0 {
		programs = g.nginxBlock(g.one(`~ \.php(/|$)`, `~ ^/index\.php(/|$)`),
			split+g.one("", "try_files $fastcgi_script_name =404; ")+toPHP)
	}
	last := g.one("/index.php?$args", "/index.php$is_args$args", "@app", "=404", "/said.html$is_args$args")
	files := g.nginxBlock("/", g.one("", "try_files $uri "+last+";", "try_files $uri $uri/ "+last+";", "try_files $uri $uri/ "+last+";"))
	app := g.nginxBlock("@app", "proxy_pass http://"+g.server()+";")
	programs.fixed, app.fixed = true, true
	return slices.Concat(g.some(2, g.one("index index.php;", "index index.html index.php;")),
		g.some(4, `location ~ ^/admin/.*\.php$ { deny all; }`), []node{programs, files, app})
}

// nginxBlock returns a location with a line that says who answers, and with random settings.
func (g generator) nginxBlock(place, pass string) node {
	l := node{open: "location " + place + " {\n" + pass, close: "}"}
	l.inner = slices.Concat(g.nginxSettings(5), g.some(10, "internal;", "limit_except GET { deny all; }", "satisfy any;"))
	l.inner = slices.DeleteFunc(l.inner, func(n node) bool { return strings.HasPrefix(pass, n.open) })
	if strings.Contains(pass, "try_files") { // An `if` that does not return would switch it off.
		l.inner = append(l.inner, g.some(8, "if ("+g.nginxCondition()+") { return 403; }")...)
	} else if !strings.HasPrefix(pass, "return") {
		l.inner = append(l.inner, g.some(8, g.nginxIf())...)
	}
	return l
}

func (g generator) haproxy() node {
	top := node{open: `global
maxconn 50
nbthread 1
userlist staff
user ann password $1$pepper12$Og8bpt8WKmfku2a8Dm79l0
defaults
mode http
timeout connect 5s
timeout client 5s
timeout server 5s`}
	front := node{fixed: true, open: "frontend web\nbind :80\nbind :81\n" + g.one("default_backend one", "default_backend two", "use_backend one if { dst_port 80 }")}
	front.inner = slices.Concat(g.some(4, "errorfile 403 "+site+"/403.http"), g.some(4, g.haproxyLimit()),
		g.haproxyRules(1+g.IntN(4)))
	for range g.IntN(3) {
		front.inner = append(front.inner, node{open: "use_backend " + g.one("one", "two") + g.haproxyCondition()})
	}
	one := node{fixed: true, open: "backend one\nserver a 127.0.0.1:9001\nserver b 127.0.0.1:9003 weight 0"}
	one.inner = append(g.haproxyRules(g.IntN(2)), g.some(3, "use-server b"+g.haproxyCondition())...)
	two := node{fixed: true, open: "backend two\nserver a 127.0.0.1:9002", inner: g.haproxyRules(g.IntN(3))}
	top.inner = []node{front, one, two}
	return top
}

// haproxyLimit returns a rule on a counter, which skein has or has not.
func (g generator) haproxyLimit() string {
	counter := g.one("http_req_rate", "http_req_rate", "http_req_cnt")
	return "stick-table type string size 100 expire 1h store http_req_rate(1h),http_req_cnt\n" +
		"http-request track-sc0 req.hdr(X-Key)\n" +
		"http-request deny deny_status 429 if { sc0_" + counter + " gt " + g.one("1", "2") + " }" +
		g.one("", " { path_beg /api }")
}

func (g generator) haproxyRules(n int) (all []node) {
	for range n {
		action := g.one("deny", "deny", "deny deny_status 404", "allow", "redirect location /moved",
			"set-header X-Mark 1", "del-header X-Team", "auth")
		condition := g.haproxyCondition()
		if action == "auth" {
			condition = " if " + g.haproxyTest() + " !{ http_auth(staff) }"
		}
		if (action == "deny" || action == "allow") && g.IntN(3) == 0 { // It refuses or requires a spelling.
			condition = g.one(" if { ", " unless { ") + g.one("path_sub ..", "path_sub //", "path_sub -i %2f",
				"path_beg /api//", "path /./admin", "url_beg //admin", "url /api//a?v=1") + " }" + g.one("", " "+g.haproxyTest())
		}
		if action == "deny" && g.IntN(6) == 0 {
			condition = " unless { hdr(host) -i www.example.com }"
		}
		all = append(all, node{open: "http-request " + action + condition})
	}
	return all
}

func (g generator) haproxyCondition() string {
	return g.one(" if ", " if ", " unless ") + g.haproxyTest() +
		g.one("", "", " "+g.haproxyTest(), " !"+g.haproxyTest(), " || "+g.haproxyTest())
}

func (g generator) haproxyTest() string {
	return "{ " + g.one("path_beg /admin", "path_beg -i /API", "path /login.php", "path_end .txt",
		`path_reg ^/css/.*\.css$`, "path,url_dec -m beg /admin", "url_sub v=1",
		"hdr(host) -i shop.example.com shop.example.com:81", "hdr_beg(host) -i www.", "hdr(X-Team) blue",
		"hdr(X-Team) -i RED", "hdr(X-Team) -m found", "hdr_sub(X-Team) ee", "url_param(v) 1", "url_param(v) -i -m beg %3", "cook(id) -m found",
		"method POST", "dst_port 81", "src 127.0.0.1", "src 198.18.0.0/24") + " }"
}

// probes returns random requests, and then runs of one request that exceed each limit. Only these
// have the values that limits count by, so the others use nothing up.
func (g generator) probes() []verify.Probe {
	v := verify.Values{
		Paths: []string{"/", "/admin", "/admin/", "/admin/index.php", "/admin/open/a", "/login.php",
			"/css/site.css", "/readme.txt", "/api/a", "/api//a", "/en/admin/open/a", "/en/readme.txt",
			"/css/", "/missing.php", "/../readme.txt"},
		Methods: []string{"POST", "POST", "DELETE"},
		Queries: []string{"v=1", "v=2", "v=0", "status=404", "redirect=path", "redirect=server"},
		Headers: []string{"X-Team: blue", "X-Team: BLUE", "X-Team: red", "X-Team: green", "Cookie: id=1"},
		Clients: []netip.Addr{netip.MustParseAddr("198.18.0.7"), netip.MustParseAddr("198.19.0.1")},
	}
	for _, name := range []string{"X-Real-IP", "X-Forwarded-For", "X-Client"} {
		v.Headers = append(v.Headers, name+": "+g.one("198.18.0.7", "198.18.0.8", "198.19.0.1"))
	}
	for _, site := range []string{"www.example.com", "shop.example.com", g.one("other.example.com", "a.shop.example.com", "www.example.org")} {
		v.Sites = append(v.Sites, verify.Site{URL: "http://" + site}, verify.Site{URL: "http://" + site + ":81"})
	}
	all := v.Probes(g.Rand, 40)
	for key := range 3 {
		line := fmt.Sprint("GET ", v.Sites[g.IntN(4)].URL, g.one("/api/a", "/admin/", "/readme.txt"),
			"?", g.one("key", "KEY"), "=", key, " | ", standin.Login, " | X-Key: ", key, " | Cookie: ", g.one("key", "Key"), "=", key)
		all = append(all, slices.Repeat([]verify.Probe{{Line: line}}, 4)...)
	}
	return all
}
