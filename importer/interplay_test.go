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
		"ports": "a.test a\na.test:8443 b", "domains": "x.test a\napi.x.test b", "labels": "api a", "slashes": "// a",
		"page": "HTTP/1.0 503 Busy\r\nRetry-After: 5\r\nContent-Length: 1\r\nConnection: close\r\n\r\nx",
	}
	ca, _ := selfSigned(t, time.Hour, "ca.test")
	beside["ca"] = string(ca)
	opts := Options{Env: func(string) (string, bool) { return "", false }, Glob: nothing, List: nothing, Read: func(name string) ([]byte, error) {
		if path.Dir(name) == "/private" {
			return nil, os.ErrPermission
		}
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

func TestPatternsAndMapsMatchAsInHAProxy(t *testing.T) {
	const byHost = " ; use_backend %[req.hdr(host),lower,"
	testOutcomes(t, withBackends, []outcome{
		{"expression with port", onRequest + "deny if { hdr_reg(host) ^a:[0-9]+$ }", `matches\(raw\(host\), "\^a:`},
		{"beginning with port", " ; use_backend a if { hdr_beg(host) a: }", `raw\(host\)`},
		{"optional port", " ; use_backend a if { hdr_reg(host) ^a(:[0-9]+)?$ }", `!raw\(host\)`},
		{"key with port", byHost + "map(ports)]", `raw\(host\)[^}]*8443[^}]*backend = "b".*backend = "a"`},
		{"covered key", byHost + "map_dom(domains)]", `!"api.x.test"`},
		{"label", byHost + "map_dom(labels)]", `matches\(host`},
		{"port taken off", byHost + "regsub(:.*,),map(domains)]", `!decide`},
		{"first element", onRequest + "deny unless { req.hdr(via,1) -m str a }", `"\^\[ `},
		{"whole header", onRequest + "deny unless { req.fhdr(via) -m str a }", `header\["via"\] != "a"`},
		{"spelling in base", onRequest + "deny if { base_beg a.test/api// }", `raw_path|raw\(path`},
		{"spelling in map", " ; use_backend %[path,map_sub(slashes)]", `raw_path|raw\(path`},
		{"namesake", " ; use_backend %[req.hdr(x),map(/private/twice)]", `twice is used`},
	})
}

func TestClientsChooseNoMoreThanInHAProxy(t *testing.T) {
	const forwarded = onRequest + "set-src hdr(x-forwarded-for)"
	const inside, connection = " { src 10.0.0.0/8 }", " ; tcp-request connection "
	const table = " ; stick-table type ip size 1k store conn_cur,http_req_rate(1s)"
	testOutcomes(t, withBackends, []outcome{
		{"unknown value and condition", onRequest + "set-header X-User %[lua.u] if { lua.k -m bool }", `remove = \[?"X-User"`},
		{"last address", forwarded, `client_header = "X-Forwarded-For"`},
		{"other address", onRequest + "set-src hdr(x-forwarded-for,-2)", `decide`},
		{"source before", onRequest + "deny unless" + inside + forwarded, `decide: before`},
		{"source in value", onRequest + "set-header X %[src]" + forwarded, `\$\{peer\}`},
		{"source after", forwarded + onRequest + "deny unless" + inside, `!decide`},
		{"unset password", onRequest + `auth unless { http_auth(u) } ; userlist u ; user bob insecure-password "${PW}"`, `!\{SHA\}`},
		{"changed header in value", onRequest + "set-header A %[src] if METH_PUT" + onRequest + "set-header B %[req.hdr(a)]", `decide: an earlier rule`},
		{"saved cookie", onRequest + "set-var(txn.v) req.cook(k)" + onRequest + "del-header Cookie" + onRequest + "deny if { var(txn.v) -m str a }", `undecided`},
		{"saved parameter", onRequest + "set-var(txn.v) urlp(k)" + onRequest + "set-uri /a" + onRequest + "deny if { var(txn.v) -m str a }", `undecided`},
		{"limit by a list", table + onRequest + "track-sc0 hdr(x-forwarded-for,-1)" + onRequest + "deny if { sc_http_req_rate(0) gt 9 }", `decide: skein counts by the client.s address`},
		{"accepted before a limit", table + connection + "accept if" + inside + connection + "reject if { src_conn_cur ge 9 }" + connection + "track-sc1 src", `10.0.0.0/8`},
	})
}

func TestResponsesAndServersAreThoseOfHAProxy(t *testing.T) {
	const after = " ; http-after-response set-header X late"
	const byName = " ; use-server s if { ssl_fc_sni b.test }" + toServer + " ; server o 192.0.2.2:80"
	testOutcomes(t, withBackends, []outcome{
		{"after a redirect", onRequest + "redirect location /b if { path /a }" + after, `"late".*route "redirect"|route "redirect" \{[^}]*"late"`},
		{"after the response", after + " ; http-response set-header X early", `"late"`},
		{"redirect without scheme", onRequest + "redirect prefix //b.test", `"\$\{scheme\}://b.test`},
		{"value in a path", onRequest + `replace-path ^/(.*) /%[req.hdr(x)]/\1`, `/\$\{header\["x"\]\}/\$1`},
		{"text after regsub", onRequest + "set-path %[path,regsub(^/a,/b)]/%[req.hdr(x)]", `!"/b\)\]`},
		{"later page", " ; errorfile 503 /a.http ; errorfile 503 /b.http", `!file = "/a.http"`},
		{"status of a file", onRequest + "return errorfile page", `status = 503`},
		{"host of a check", " check ; option httpchk GET / HTTP/1.1 a.test", `host = "a.test"`},
		{"name server", " ; resolvers r ; nameserver a 2001:db8::1:53", `\[2001:db8::1\]:53`},
		{"log server", " ; option httplog ; log ::1:515 local0", `\[::1\]:515`},
		{"range of servers", " ; server-template t 5-7 a.test:80", `= 3\b`},
		{"chosen without port", " ; listen m ; bind :81 ; use-server s if { path /a } ; server s 192.0.2.7", `!192.0.2.7:80`},
		{"chosen after TLS", " ; listen m ; mode tcp ; bind :443 ssl crt a.pem" + byName, `when = sni == "b.test"`},
		{"chosen in a backend", " ; frontend m ; mode tcp ; bind :443 ssl crt a.pem ; default_backend c ; backend c ; mode tcp" + byName, `when = sni == "b.test"`},
	})
}

func TestTimesAndWeightsAreThoseOfKeepalived(t *testing.T) {
	service := func(outer, check string) string {
		return "virtual_server 192.0.2.9 80 { ; " + outer + " ; real_server 192.0.2.1 80 { ; " + check + " ; } ; } ; }"
	}
	testOutcomes(t, "", []outcome{
		{"fraction", instanceWith("priority 150 ; preempt_delay 6.5 ; unicast_peer { ; 192.0.2.2 ; }") + " --- " + instanceWith("unicast_peer { ; 192.0.2.1 ; }"), `failback = "7s"`},
		{"script", service("", "MISC_CHECK { ; misc_path /x.sh"), `timeout = "(60s|1m)"`},
		{"outer timeout", service("connect_timeout 20", "TCP_CHECK {"), `timeout = "20s"`},
		{"inner interval", service("delay_loop 3", "TCP_CHECK { ; delay_loop 9"), `interval = "9s"`},
		{"outer weight", service("weight 4", "TCP_CHECK {"), `weight = 4`},
		{"weight of a file", "track_file f { ; file /run/f ; weight 50 ; } ; " + instanceWith("track_file { ; f ; }"), `raises`},
	})
}
