//go:build e2e

package importer_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/standin"
	"github.com/skeinlb/skein/importer/verify"
)

// The files of these generators are about what servers and logs observe. They have several
// frontends, repeat their directives, and need no decision.

var generatedLogs = []string{"first", "second", "third"}

// repeated returns up to most lines, each drawn anew.
func (g generator) repeated(most int, line func() string) (all []node) {
	for range g.IntN(most + 1) {
		all = append(all, node{open: line()})
	}
	return all
}

// several returns some of the words, in a random order.
func (g generator) several(words ...string) string {
	g.Shuffle(len(words), func(i, j int) { words[i], words[j] = words[j], words[i] })
	return strings.Join(words[:1+g.IntN(len(words))], " ")
}

func (g generator) observedHAProxy() node {
	top := node{open: `global
maxconn 50
nbthread 1
log ` + standin.LogAddress(0) + ` local0
userlist staff
group ops users ann
group dev users bob
user ann insecure-password secret
user bob insecure-password secret
userlist guests
user eve insecure-password secret
defaults
mode http
option dontlognull
timeout connect 5s
timeout client 5s
timeout server 5s`, inner: g.some(2, "log global", "option forwardfor")}
	secure := " ssl crt " + site + "/site.pem"
	for i, bind := range []string{":80\nbind :443" + secure, ":81", ":444" + secure} {
		f := node{fixed: true, open: fmt.Sprintf("frontend f%d\nbind %s\ndefault_backend %s\n%s", i, bind, g.one("b1", "b2"), g.haproxyFormat())}
		f.inner = slices.Concat(g.some(8, "no log", "option dontlog-normal"),
			g.some(3, "log "+standin.LogAddress(1)+" local1", "log "+standin.LogAddress(2)+" local2", "option forwardfor"),
			g.repeated(3, g.haproxyHeader), g.some(3, g.haproxyLogin(), "http-request deny if { path /readme.txt }", "use_backend b2 if { path_beg /api }"))
		top.inner = append(top.inner, f)
	}
	for _, n := range "12" {
		top.inner = append(top.inner, node{fixed: true, open: fmt.Sprintf("backend b%c\nserver a 127.0.0.1:900%[1]c", n),
			inner: append(g.repeated(2, g.haproxyHeader), g.some(5, "option forwardfor")...)})
	}
	return top
}

// haproxyFormat returns the captures of a frontend, and a format that may use them.
func (g generator) haproxyFormat() (lines string) {
	items := []string{"%ci", "%fi", "%fp", "%f", "%ST", "%HM", "%HP", "%HU", "%HV", "%{+Q}r", "%sslv", "%[src]", "%[capture.res.hdr(0)]"}
	for i, name := range strings.Fields(g.several("User-Agent", "Cookie", "X-Team")) {
		lines += "capture request header " + name + " len " + g.one("3", "6", "64") + "\n"
		items = append(items, fmt.Sprintf("%%[capture.req.hdr(%d)%s]", i, g.one("", "", ",lower")))
	}
	own := `log-format "line ` + g.several(items...) + `"`
	return lines + "capture response header " + g.one("X-Server", "X-Secret") + " len 4\n" + g.one(own, own, "option httplog")
}

func (g generator) haproxyHeader() string {
	header := g.one("X-Forwarded-Proto https", "X-Forwarded-Proto http", "X-Forwarded-Proto %[ssl_fc,iif(https,http)]",
		"X-Forwarded-For %[src]", "X-Forwarded-For 198.18.0.9", "X-Forwarded-Host %[req.hdr(Host)]", "X-Forwarded-Port %[dst_port]",
		"X-Real-IP %[src]", "X-Team green", "X-Team %[method]")
	return "http-request " + g.one("set-header "+header, "add-header "+header, "add-header "+header, "del-header "+strings.Fields(header)[0]) +
		g.one("", "", "", " if { ssl_fc }", " if !{ ssl_fc }", " if { path_beg /api }", " unless { method POST }")
}

func (g generator) haproxyLogin() string {
	users := func() string {
		return "{ " + g.one("http_auth(staff)", "http_auth(guests)", "http_auth_group(staff) "+g.several("ops", "dev")) + " }"
	}
	return "http-request auth " + g.one("unless "+users()+" || "+users(), "if { path_beg /admin } !"+users()+" !"+users())
}

func (g generator) observedNginx() node {
	top := node{open: `events {}
http {
client_body_temp_path body;
ssl_protocols TLSv1.3;
ssl_certificate ` + site + `/site.pem;
ssl_certificate_key ` + site + `/site.pem;
map $status $failed { ~^[23] 0; default 1; }
map $http_x_team $blue { blue 1; default 0; }
`, close: "}"}
	for _, name := range []string{"a", "b"} {
		top.open += "log_format " + name + " '" + name + " " + g.several("$remote_addr", "$server_addr", "$server_port", "$host", "$scheme", `"$request"`, "$status",
			"$request_method", "$request_uri", "$http_x_team", "$http_user_agent", "$http_x_forwarded_for", "$cookie_id", "$arg_v", "$ssl_protocol", "$upstream_http_x_server") + "';\n"
	}
	top.inner = append(g.nginxObservers(), g.some(4, "set_real_ip_from 127.0.0.1; real_ip_header "+g.one("X-Forwarded-For;", "X-Real-IP;"))...)
	for i, name := range []string{"first.example.com", "www.example.com", "shop.example.com"} {
		listen := "listen 80; listen 81; listen 443 ssl; listen 444 ssl;"
		if i > 0 {
			listen = g.one(listen, "listen 80; listen 443 ssl;", "listen 81;")
		}
		s := node{fixed: i == 0, open: "server {\nserver_name " + name + ";\n" + listen, close: "}", inner: g.nginxObservers()}
		for _, place := range strings.Fields("/ " + g.several("/admin", "/api/", `~\.txt$`, "=/api/a")) {
			pass := "proxy_pass http://" + g.server() + ";"
			s.inner = append(s.inner, node{fixed: place == "/", close: "}", inner: g.nginxObservers(),
				open: "location " + place + " {\n" + g.one(pass, pass, pass, pass+" deny 198.18.0.7;", "return 403;", "return 301 /moved;")})
		}
		top.inner = append(top.inner, s)
	}
	return top
}

// nginxObservers returns the logs and the request headers of one block.
func (g generator) nginxObservers() []node {
	all := g.some(10, "access_log off;")
	for i := range generatedLogs {
		all = append(all, g.some(5, "access_log syslog:server="+standin.LogAddress(i)+g.one(" a", " b", " combined")+g.one("", "", " if=$failed", " if=$blue")+";")...)
	}
	for _, header := range []string{
		"X-Forwarded-For " + g.one("$proxy_add_x_forwarded_for", "$remote_addr", `""`), "X-Forwarded-Proto " + g.one("$scheme", "https", "http"),
		"X-Real-IP $remote_addr", "X-Forwarded-Host " + g.one("$host", "$server_name"), "X-Forwarded-Port $server_port",
		"X-Team " + g.one("green", `""`), "X-Team " + g.one("green", "$request_method"), g.one("Cookie", "User-Agent") + ` ""`,
	} {
		all = append(all, g.some(6, "proxy_set_header "+header+";")...)
	}
	return all
}

func (g generator) observedProbes() []verify.Probe {
	v := verify.Values{
		Paths:   []string{"/", "/admin", "/api", "/api/a", "/api/b", "/readme.txt"},
		Methods: []string{"POST", "DELETE"},
		Queries: []string{"v=1", "status=404", "status=500"},
		Headers: []string{"X-Team: blue", "X-Team: Yellowish", "Cookie: id=0123456789", "X-Forwarded-For: 198.18.0.8", "X-Real-IP: 198.18.0.8",
			"Authorization: Basic Ym9iOnNlY3JldA==", "Authorization: Basic ZXZlOnNlY3JldA=="}, // These are bob and eve.
		Clients: []netip.Addr{netip.MustParseAddr("198.18.0.7")},
	}
	for _, host := range []string{"www.example.com", "shop.example.com", "other.example.com"} {
		for _, url := range []string{"http://%s", "http://%s:81", "https://%s", "https://%s:444"} {
			v.Sites = append(v.Sites, verify.Site{URL: fmt.Sprintf(url, host)})
		}
	}
	return slices.DeleteFunc(v.Probes(g.Rand, 99), func(p verify.Probe) bool { return p.Resolved != "" })
}
