package importer

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"
)

// outcome has files, with " ; " between lines and " --- " between hosts, and an expression that
// their import matches. With a "!" before it, it must not match.
type outcome struct{ name, files, want string }

func testOutcomes(t *testing.T, before string, all []outcome) {
	beside := map[string]string{
		"paths": "/api/ a\n/api/admin/ guarded", "hosts": ".x.test a\n.y.test b", "twice": "x a\ny b\ny a", "keys": "Key", "crts": "a.pem [ssl-min-ver TLSv1.3]",
		"page": "HTTP/1.0 503 Busy\r\nRetry-After: 5\r\nContent-Length: 1\r\nConnection: close\r\n\r\nx",
	}
	ca, _ := selfSigned(t, time.Hour, "ca.test")
	beside["ca"] = string(ca)
	opts := Options{Env: func(string) (string, bool) { return "", false }, Glob: nothing, List: nothing, Read: func(name string) ([]byte, error) {
		if text, ok := beside[path.Base(name)]; ok {
			return []byte(text), nil
		}
		return nil, os.ErrNotExist
	}}
	for _, c := range all {
		t.Run(c.name, func(t *testing.T) {
			var files []File
			for i, text := range strings.Split(c.files, " --- ") {
				files = append(files, File{Name: fmt.Sprint("lb", i), Data: []byte(strings.ReplaceAll(before+text, " ; ", "\n") + "\n")})
			}
			res, err := Import(files, opts)
			if err != nil {
				t.Fatal(err)
			}
			got := string(res.Text)
			for _, h := range res.Hosts {
				got += string(h.Text)
			}
			for _, n := range res.Notes {
				got += fmt.Sprintf(" %s: %s: %s", n.What, n.Kind, n.Why)
			}
			got = strings.Join(strings.Fields(got), " ")
			if want, lacks := strings.CutPrefix(c.want, "!"); regexp.MustCompile(want).MatchString(got) == lacks || res.Found.HasErrors() {
				t.Errorf("want %s in\n%s\n%v", c.want, got, res.Found)
			}
		})
	}
}

const (
	toServer     = " ; server s 192.0.2.1:80"
	onRequest    = " ; http-request "
	withBackends = "defaults ; mode http ; backend a" + toServer + " ; backend b" + toServer + " ; backend guarded" + toServer + onRequest + "deny if METH_PUT ; listen l ; bind :80" + toServer
)

func TestRulesSeeWhatEarlierRulesHaveDone(t *testing.T) {
	const saved, denied = onRequest + "set-var(txn.v) req.hdr(x)", onRequest + "deny if { var(txn.v) -m str a }"
	const table = " ; stick-table type ip size 1k store http_req_rate(1s)" + onRequest
	const tracked = table + "track-sc0 src if { path /a }" + onRequest
	testOutcomes(t, withBackends, []outcome{
		{"longest key", " ; use_backend %[path,map_beg(paths)]", `backend = "guarded".*backend = "a"`},
		{"removed key", onRequest + "del-header x ; use_backend %[req.hdr(x),map(twice)]", `!map\("`},
		{"new host", onRequest + "set-header Host w.y.test ; use_backend %[req.hdr(host),map_end(hosts)]", `backend = "b"`},
		{"removed cookie", onRequest + "del-header Cookie ; use_backend a if { cook(k) v }", `!backend = "a"`},
		{"new query", onRequest + "set-query k=w ; use_backend a if { urlp(k) v }", `decide: an earlier rule`},
		{"replaced value", onRequest + "set-header X %[path]" + onRequest + `replace-header X ^/a(.*) \1`, `decide: an earlier rule`},
		{"refusal with 405", onRequest + `replace-path /v1/(.*) /\1` + onRequest + "deny deny_status 405 if { path /a }", `"undecided"`},
		{"allow", " ; option forwardfor header X-C" + onRequest + "allow if { path /a }", `!"/a"`},
		{"accept", " ; mode tcp ; tcp-request connection accept if { src 10.0.0.0/8 } ; tcp-request connection reject ; tcp-request content reject unless { src 10.1.0.0/16 }", `!10.0.0.0/8"`},
		{"accepted session", " ; tcp-request session accept if { src 10.1.1.1 } ; tcp-request session reject", `10.1.1.1(/32)?"`},
		{"saved header", saved + onRequest + "del-header X" + denied, `"undecided"`},
		{"unchanged header", saved + denied + onRequest + "del-header X", `!decide`},
		{"unset variable", saved + " ; frontend f ; bind :81 ; default_backend c ; backend c" + toServer + denied, `"undecided"`},
		{"tracked source", tracked + "deny if { src_http_req_rate gt 5 }", `"/a"`},
		{"tracked twice", tracked + "track-sc0 src if { path /b }" + onRequest + "deny if { sc0_http_req_rate gt 5 }", `"/a", "/b"`},
		{"tracked in two tables", tracked + "track-sc0 src table t if { path /b }" + onRequest + "deny if { sc0_http_req_rate(t) gt 5 } ; backend t" + table + "allow", `path = "/b"`},
		{"tracked URL", table + "track-sc0 url" + onRequest + "deny if { sc0_http_req_rate gt 5 }", `key = uri`},
		{"acl in a branch", " ; acl bad src 192.0.2.1 ; .if defined(X) ; acl bad src 192.0.2.2 ; .endif" + onRequest + "deny if bad", `"undecided"`},
	})
}

func TestSectionsKeepTheirOwnSettings(t *testing.T) {
	const narrow = " ; frontend f ; bind 192.0.2.9:80 ; default_backend l"
	const filter = " ; http-response set-bandwidth-limit d ; filter bwlim-out d key src limit "
	testOutcomes(t, withBackends, []outcome{
		{"joined frontend", onRequest + "deny if { path /a }" + narrow, `403.*backend = "l".*403`},
		{"joined listen", " ; listen m ; bind 192.0.2.9:80" + toServer + onRequest + "set-path /a%[path]", `!decide`},
		{"joined with a comment", narrow + " ; timeout client 1h # long", `changed: this address became`},
		{"defaults from", " ; defaults x ; timeout server 7m ; defaults y from x ; listen m ; bind :81" + toServer, `"7m"`},
		{"names", " ; bind 127.0.0.1:82 ; bind :81 accept-proxy", `"l-3"`},
		{"filters", filter + "1k ; listen m ; bind :81" + toServer + filter + "2k", `2KiB`},
		{"named table", " ; stick on src table t ; backend t ; stick-table type ip size 1k expire 8h", `ttl = "8h"`},
		{"lasting table", " ; stick on src ; stick-table type ip size 1k", `ttl = "720h"`},
		{"spare backend", " ; use_backend guarded if { nbsrv(l) lt 1 }", `"PUT"`},
		{"spare for tcp", " ; defaults ; backend c" + toServer + " send-proxy ; listen m ; bind :81 ; use_backend c if { nbsrv(m) lt 1 }" + toServer, `proxy_protocol.*has_servers`},
		{"some pages", " ; errorfiles e 503 ; http-errors e ; errorfile 403 /other ; errorfile 503 /page", `!"/other"`},
		{"no pages", " ; errorfiles e", `decide: there is no`},
	})
	testOutcomes(t, "defaults ; timeout tunnel 2m ; listen m ; bind :81"+toServer+" ; ", []outcome{{"tunnel", withBackends, `"m".*tunnel = "2m"`}})
}

func TestEachWordOfALineCounts(t *testing.T) {
	const secure, replace = " ; bind :443 ssl crt a.pem ", " ; http-response replace-header "
	testOutcomes(t, `global ; setenv P "/a /b" ; ca-base /base ; `+withBackends, []outcome{
		{"ca-verify-file", secure + "verify required ca-file ca ca-verify-file other", `/base/other is missing`},
		{"crl-file", secure + "verify required ca-file ca crl-file crl", `/base/crl`},
		{"alpn", secure + "alpn h2,http/1.1 ; mode tcp", `several protocols`},
		{"crt-list", secure + "crt-list crts", `name filters`},
		{"socket", secure + "strict-sni ; bind /s ssl crt a.pem alpn http/1.1", `strict_names`},
		{"check_post", " ; balance url_param id check_post", `in the body`},
		{"cookie", " ; cookie c insert postonly attr Partitioned", `all methods.*attribute Partitioned`},
		{"late -i", onRequest + "deny unless { hdr(x) -f keys -i Other }", `"Key".*"other"`},
		{"reqideny", ` ; reqideny ^[^\ :]*\ .*cmd=`, `matches\(uri, "\(\?i\)`},
		{"reqirep", ` ; reqirep ^([^\ :]*)\ /a/(.*) \1\ /\2`, `\(\?i\)`},
		{"version", ` ; reqdeny ^[^\ :]*\ /a\ HTTP`, `"undecided"`},
		{"old host", ` ; reqirep ^Host:\ old Host:\ new`, `\^old"`},
		{"host with port", onRequest + "replace-header Host ^a:81$ b", `raw\(host\)`},
		{"prefix of headers", " ; reqidel ^X-In-.*", `decide: skein can remove`},
		{"dom", onRequest + "deny if { hdr_dom(host) .test. }", `\)test\(`},
		{"dir", onRequest + "deny if { url_dir a }", `a\(\[/\?\]`},
		{"response", replace + "Location ^a b if { res.hdr(Location) -m sub c }", `response_header\[`},
		{"some cookies", replace + `Set-Cookie ^(JS.*) "\1; HttpOnly"`, `replace.*\(JS`},
		{"set-pathq", onRequest + "set-pathq /n", `"/n\?"`},
		{"replace-pathq", onRequest + `replace-pathq ^/a\?(.*) /\1`, `decide: skein applies`},
		{"append-slash", " ; redirect prefix /n drop-query append-slash if METH_GET", `path}/".*path}"`},
		{"keep-query", " ; redirect location /n keep-query", `decide: the redirect`},
		{"set-cookie", secure + " ; redirect scheme https set-cookie a=b if !{ ssl_fc }", `"a=b;`},
		{"capitals", " ; use_backend %[req.hdr(x)] ; backend Blue" + toServer, `== "Blue"`},
		{"errorfile", onRequest + "return status 503 errorfile page", `\{ "?Retry-After"? = "5" \}`},
		{"list of words", onRequest + `deny if { path "${P[*]}" }`, `"/a", "/b"`},
		{"not", secure + onRequest + "deny if { ssl_fc,not }", `scheme != "https"`},
		{"repeated key", " ; use_backend %[req.hdr(x),map(twice)]", `y"? = "b"`},
		{"occurrence", onRequest + "set-header X %[req.hdr(Y,-1)]", `replace\(header\["Y"\], "\^`},
		{"groups first", onRequest + "auth unless { http_auth(u) } ; userlist u ; group g ; user bob groups g insecure-password x", `bob:`},
	})
}

func TestAllOfKeepalivedsFilesCounts(t *testing.T) {
	const tracked = "vrrp_script c { ; script /c ; } ; vrrp_track_process p { ; process p ; } ; "
	const second = "vrrp_instance w { ; interface eth0 ; virtual_ipaddress { 192.0.2.11/24 } ; track_script { c } ; }"
	service := func(lines string) string { return fmt.Sprintf(inService, lines) }
	testOutcomes(t, "", []outcome{
		{"sorry_server", service("sorry_server 192.0.2.3 80 ; real_server 192.0.2.2 80 { TCP_CHECK { connect_port 81 } }"), `does not check it`},
		{"quotes", instanceWith(`notify_master "/x \"a b\""`), `\["/x", "a b"\]`},
		{"second use", tracked + instanceWith("priority 150 ; track_script { c weight -2 }") + second + " --- " + instanceWith(""), `check "c".*vip = "w"`},
		{"light process", tracked + instanceWith("priority 150 ; track_process { p weight -2 }") + " --- " + instanceWith(""), `!check "p"`},
		{"second service", service("") + " --- " + service("lb_algo sh"), `decide: it differs`},
		{"second instance", instanceWith("") + " --- " + instanceWith("no_accept"), `no_accept`},
		{"repeated block", instanceWith("virtual_ipaddress { 192.0.2.11/24 }"), `2.10/24.*2.11/24`},
		{"IPv6 rule", instanceWith("virtual_rules { from 2001:db8::1 table 9 }"), `"-6", "rule"`},
		{"shell", instanceWith(`notify "/x >/log"`), `\$@\\"", "sh", "INSTANCE"`},
		{"no scheduler", service(""), `least_conn`},
		{"dh", service("lb_algo dh"), `sends them to one`},
	})
}
