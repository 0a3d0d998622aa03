//go:build e2e

package importer_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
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

// passwords has the user ann with the password "secret".
const (
	passwords = "ann:$apr1$pepper12$cUp/BgaDaXwv5xBsnQG3J.\n"
	login     = "Authorization: Basic YW5uOnNlY3JldA=="
)

func (g generator) nginx() node {
	top := node{open: `events {}
http {
access_log off;
client_body_temp_path body;
map $arg_v $mark { "" ""; 1 one; default other; }
map $http_x_team $stranger { blue 0; ~^green 0; default 1; }
server { listen 80; listen 81; server_name first.example.com; return 404; }`, close: "}"}
	top.inner = g.nginxSettings(8)
	defaults := [2]int{g.IntN(4), g.IntN(4)}
	realIP := g.nginxRealIP()
	for i, name := range []string{"www.example.com", "shop.example.com"} {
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
		places := []string{"/", "/admin", "/admin/", "= /login.php", "^~ /css/", `~ \.php$`, `~* \.txt$`, "/api/"}
		for _, at := range g.Perm(len(places))[:1+g.IntN(4)] {
			s.inner = append(s.inner, g.nginxLocation(places[at]))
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
		"add_header "+g.one("X-A 1", "X-B 2 always", "X-C $mark")+";",
		"proxy_set_header "+g.one("Host $host", "X-Mark $mark", `X-Team ""`)+";")
}

func (g generator) nginxIf() string {
	return "if (" + g.one("$stranger", "$request_method = POST", "$arg_v = 1", "$http_x_team != blue",
		"$http_x_team ~* RED", "$request_uri ~ admin", `$request_uri ~ "//"`, "$ssl_client_s_dn") + ") { return 403; }"
}

func (g generator) nginxLocation(place string) node {
	l := node{open: "location " + place + " {", close: "}"}
	pass := "proxy_pass http://" + g.server()
	switch {
	case strings.Contains(place, "php"):
		pass = g.one(pass+";", "deny all;", "include /etc/nginx/fastcgi_params; "+
			"fastcgi_param SCRIPT_FILENAME $document_root$fastcgi_script_name; fastcgi_pass unix:"+site+"/fpm.sock;")
	case strings.HasSuffix(place, "/"):
		pass = g.one(pass+";", pass+";", pass+"/v2/;", "return 200 said;", "return 301 /moved;")
	default:
		pass = g.one(pass+";", pass+";", "return 403;", "")
	}
	l.open += "\n" + pass
	l.inner = slices.Concat(g.nginxSettings(5), g.some(10, "internal;", "limit_except GET { deny all; }", "satisfy any;"))
	if !strings.HasPrefix(pass, "return") {
		l.inner = append(l.inner, g.some(8, g.nginxIf())...)
	}
	if place == "/admin/" && g.IntN(3) == 0 {
		l.inner = append(l.inner, g.nginxLocation("/admin/open/"))
	}
	return l
}

func (g generator) haproxy() node {
	top := node{open: `userlist staff
user ann password $5$pepper12$c9ooDW/8OTo10Qx.E5Qe5ur35xZp7CWPqMtE5ziGbIB
defaults
mode http
timeout connect 5s
timeout client 5s
timeout server 5s`}
	front := node{fixed: true, open: "frontend web\nbind :80\nbind :81\n" + g.one("default_backend one", "default_backend two", "use_backend one if { dst_port 80 }")}
	front.inner = g.haproxyRules(1 + g.IntN(4))
	for range g.IntN(3) {
		front.inner = append(front.inner, node{open: "use_backend " + g.one("one", "two") + g.haproxyCondition()})
	}
	one := node{fixed: true, open: "backend one\nserver a 127.0.0.1:9001\nserver b 127.0.0.1:9003 weight 0"}
	one.inner = append(g.haproxyRules(g.IntN(2)), g.some(3, "use-server b"+g.haproxyCondition())...)
	two := node{fixed: true, open: "backend two\nserver a 127.0.0.1:9002", inner: g.haproxyRules(g.IntN(3))}
	top.inner = []node{front, one, two}
	return top
}

func (g generator) haproxyRules(n int) (all []node) {
	for range n {
		action := g.one("deny", "deny", "deny deny_status 404", "allow", "redirect location /moved",
			"set-header X-Mark 1", "del-header X-Team", "auth")
		condition := g.haproxyCondition()
		if action == "auth" {
			condition = " if " + g.haproxyTest() + " !{ http_auth(staff) }"
		}
		if action == "deny" && g.IntN(3) == 0 { // Rules refuse odd spellings, and never require them.
			condition = " if { path_sub " + g.one("..", "//", "-i %2f") + " }" + g.one("", " "+g.haproxyTest())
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
		"hdr(X-Team) -i RED", "hdr(X-Team) -m found", "hdr_sub(X-Team) ee", "url_param(v) 1", "cook(id) -m found",
		"method POST", "dst_port 81", "src 127.0.0.1", "src 198.18.0.0/24") + " }"
}

// probe is a request. One with a spelling or a repeated value that servers read in different ways
// is odd, and skein may refuse it where the original does not.
type probe struct {
	line     string
	odd      bool
	resolved string // It is the same request with the resolved path.
}

func (g generator) probes(n int) (all []probe) {
	paths := []string{"/", "/admin", "/admin/", "/admin/index.php", "/admin/open/a", "/login.php", "/css/site.css", "/readme.txt", "/api/a"}
	request := func() string {
		line := "GET http://" + g.one("www", "www", "shop", "shop", "other") + ".example.com" + g.one("", "", ":81") + "PATH" + g.one("", "", "?v=1", "?v=2", "?status=404")
		for _, f := range g.some(3, login, "X-Team: "+g.one("blue", "red", "green"), "Cookie: id=1",
			g.one("X-Real-IP", "X-Forwarded-For", "X-Client")+": "+g.one("198.18.0.7", "198.18.0.8", "198.19.0.1")) {
			line += " | " + f.open
		}
		if g.IntN(5) == 0 {
			return strings.Replace(line, "GET", "POST", 1) + " | Content-Length: 2000"
		}
		return line
	}
	for range n {
		plain, odd, p := strings.Replace(request(), "PATH", g.one(paths...), 1), request(), g.one(paths...)
		if g.IntN(2) == 0 {
			p = g.one("/"+p, "/css/.."+p, "/admin/.."+p, "/."+p, p+"/x.php", p+"%2fx", strings.Replace(p, "a", "%61", 1))
		} else {
			odd += g.one(" | X-Team: red | X-Team: blue", " | X-Team: blue | X-Team: red", " | X-Team: blue, red", " | X-Team: ")
		}
		resolved := strings.NewReplacer("%61", "a", "/css/..", "", "/admin/..", "", "/./", "/", "//", "/").Replace(p)
		all = append(all, probe{plain, false, plain},
			probe{strings.Replace(odd, "PATH", p, 1), true, strings.Replace(odd, "PATH", resolved, 1)})
	}
	return all
}
