package importer

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/importer/draft"
)

// This file has imports that could admit, show or run more than their originals.

func TestOnlyAdmittedHostsMaySendAProxyHeader(t *testing.T) {
	const proxied, reject = " ; bind :81 accept-proxy", " ; tcp-request connection reject "
	const senders = `list "[\w-]+-proxies" \{ cidrs = `
	testOutcomes(t, withBackends, []outcome{
		{"some hosts", proxied + reject + "unless { src 192.0.2.9 }", senders + `\["192.0.2.9"\] \}.*decide: it admits only the proxies`},
		{"accepted hosts", proxied + " ; tcp-request connection accept if { src 192.0.2.9 }" + reject, senders + `\["192.0.2.9"\] \}`},
		{"two rules", proxied + reject + "unless { src 10.0.0.0/8 }" + reject + "unless { src 10.1.0.0/16 }", senders + `\["10.1.0.0/16"\] \}`},
		{"refused hosts", proxied + reject + "if { src 192.0.2.9 }", senders + `\["0.0.0.0/0", "::/0"\] except = \["192.0.2.9"\]`},
		{"a rule for the named client", proxied + " ; tcp-request session reject unless { src 192.0.2.9 }", senders + `\["0.0.0.0/0", "::/0"\] \}`},
		{"no rule", proxied, `changed: as in haproxy, every client of this port can claim`},
	})
}

func TestRulesForResponsesDoNotSeeTheRequest(t *testing.T) {
	const public, saved = " ; http-response set-header Cache-Control public ", onRequest + "set-var(txn.path) path"
	testOutcomes(t, withBackends, []outcome{
		{"a path", public + "if { path /a }", `!"public"`},
		{"its remark", public + "if { path /a }", `changed: haproxy no longer knows .path.`},
		{"a parameter", public + "if { url_param(a) b }", `!"public"`},
		{"quotes", public + `if { hdr("host") a.test }`, `!"public"`},
		{"an old word", ` ; rspadd Cache-Control:\ public if { path /a }`, `!"public"`},
		{"a cache", onRequest + "cache-use c ; http-response cache-store c if { path /a } ; cache c ; total-max-size 1", `decide: skein caches`},
		{"an acl", " ; acl own hdr(host) a.test" + public + "if own", `!"public"`},
		{"after the response", " ; http-after-response set-header Cache-Control public if { path_end .css }", `!"public"`},
		{"negated", public + "unless { path /a }", `response_headers \{ set = \{ "Cache-Control" = "public"`},
		{"a saved path", saved + public + "if { var(txn.path) -m str /a }", `path == "/a".*"public"`},
		{"the method", public + "if { method PUT }", `"PUT".*"public"`},
		{"the same acl for requests", " ; acl own path /a" + public + "if own" + onRequest + "deny if own", `status = 403`},
	})
}

func TestNoBackendIsTriedBehindAMapThatFindsNothing(t *testing.T) {
	const key, later = "req.hdr(host),map(domains)", " ; use_backend guarded if { path /x }"
	const mapped = " ; use_backend %[" + key + "]"
	testOutcomes(t, withBackends, []outcome{
		{"a later line", mapped + later, `!backend = "guarded"`},
		{"its remark", mapped + later, `changed: as in haproxy, a request for which this finds no backend`},
		{"an earlier line", later + mapped, `backend = "guarded"`},
		{"a map for its own keys", mapped + " if { " + key + " -m found }" + later, `backend = map.*backend = "guarded"`},
		{"no remark on those", mapped + " if { " + key + " -m found }" + later, `!skips the later`},
		{"a saved name", onRequest + "set-var(txn.b) " + key + " ; use_backend %[var(txn.b)] if { var(txn.b) -m found }" + later, `backend = "guarded"`},
		{"its keys or others", mapped + " if { " + key + " -m found } || METH_POST" + later, `method != "POST"[^}]*backend = "guarded"`},
		{"a map for some requests", mapped + " if METH_POST" + later, `method != "POST"[^}]*backend = "guarded"`},
	})
}

func TestAHostNamesAnyBackend(t *testing.T) {
	const named = " ; use_backend %[req.hdr(host),lower]"
	testOutcomes(t, withBackends, []outcome{
		{"without a dot", named, `host = "b" backend = "b"`},
		{"not one for tcp", named + " ; backend db ; mode tcp" + toServer, `!host = "db"`},
		{"with capitals", named + " ; backend Admin" + toServer, `!host = "admin"`},
	})
}

func TestASilentClientReachesTheDefaultBackend(t *testing.T) {
	const waits = " ; tcp-request inspect-delay 3s ; tcp-request content accept if { req.ssl_hello_type 1 }"
	const named, last = " ; use_backend a if { req.ssl_sni a.test }", " ; default_backend b"
	const silent = `protocol = "silent" backend = "b"`
	testOutcomes(t, "backend a"+toServer+" ; backend b"+toServer+" ; frontend f ; bind :443", []outcome{
		{"a name", waits + named + last, `handshake = "3s".*` + silent},
		{"a map", waits + " ; use_backend %[req.ssl_sni,map(domains)]" + last, silent},
		{"no default backend", waits + named, `!silent`},
		{"a map with a default", waits + " ; use_backend %[req.ssl_sni,map(domains,a)]" + last, silent + ` \} backend = "b"`},
		{"a refusal", waits + " ; tcp-request content reject" + named + last, `!` + silent},
		{"no choice by name", waits + " ; use_backend a if { src 192.0.2.9 }" + last, `!silent`},
	})
}

func TestRemovingHeadersByTheirBeginningIsADecision(t *testing.T) {
	testOutcomes(t, withBackends, []outcome{
		{"of requests", " ; reqidel ^X-User", `status = 503.*decide: skein removes only X-User`},
		{"of responses", " ; rspidel ^X-Debug", `status = 503.*decide: skein removes only X-Debug`},
		{"a whole name", " ; reqidel ^X-User:", `!decide|503`},
	})
}

func TestALimitThatCountsSomeRequestsRefusesAll(t *testing.T) {
	const tracks = " ; stick-table type ip size 1k store http_req_rate(10s)" + onRequest + "track-sc0 src"
	const some, bySource = " if { path /login }", onRequest + "deny if { src_http_req_rate gt 9 }"
	testOutcomes(t, withBackends, []outcome{
		{"some are counted", tracks + some + bySource, `ban = "10s".*decide: a limit refuses only`},
		{"the ban reaches the others", tracks + some + bySource, `frontend "l" \{[^{]*limit = "l-rate".*when = path == "/login"|when = path == "/login".*frontend "l" \{[^{]*limit = "l-rate"`},
		{"the office stays exempt", tracks + some + bySource + " !{ src 192.0.2.9 }", `when += !in_cidr\(client, \["192.0.2.9"\]\)\s+limit`},
		{"the counted ones are refused", tracks + some + onRequest + "deny if { path /login } { src_http_req_rate gt 9 }", `!ban|decide`},
		{"all are counted", tracks + bySource, `!ban|decide`},
		{"only those are refused", tracks + some + onRequest + "deny if { sc_http_req_rate(0) gt 9 }", `!ban|decide`},
	})
}

func TestARouteThatTheOriginalNeverReachesIsLeftOut(t *testing.T) {
	const hidden = " ; use_backend a if { path /x /y } ; use_backend closed if { path /x } ; backend closed" + onRequest + "deny"
	testOutcomes(t, withBackends, []outcome{
		{"its remark", hidden, `changed: [^:]*can never match.*the original does not reach it either`},
		{"no decision", hidden, `!status = 503|decide`},
	})
}

func TestALoginRedirectKeepsItsFinalSlash(t *testing.T) {
	const login = onRequest + "redirect location /login if !{ req.cook(s) -m found } { path_reg ^/users/[0-9]+/"
	testOutcomes(t, withBackends, []outcome{
		{"it stays", login + "$ }", `raw_path[^}]*redirect = "/login".*changed: .*the original leaves them open too`},
		{"no decision", login + "$ }", `!decide`},
		{"other paths keep it", login + "$ ^/admin }", `raw_path[^}]* \|\| !matches\(path, "/\$"\)\) redirect`},
		{"another spelling of the slash", login + "$ }", `raw_path, "\(\?i\)\(\[/\.\]\|%2\[ef\]\)\$"`},
		{"an optional slash", login + "?$ }", `!raw_path`},
	})
}

const nginxSite = "server {\nlisten 80;\nserver_name a.test;\nroot /srv;\n"

func TestUploadedPagesDoNotRun(t *testing.T) {
	const typed = `"Content-Type" = `
	testOutcomes(t, nginxSite, []outcome{
		{"an empty table", "location /up/ { types { } } }", `"/up/"[^}]*` + typed + `"text/plain"`},
		{"its default type", "default_type a/b; location /up/ { types { } } }", typed + `"a/b"`},
		{"no decision", "location /up/ { types { } } }", `!decide`},
		{"a list of files", "location /up/ { types { } autoindex on; } }", typed + `"text/plain".*!present\(response_header\["etag"\]\)[^}]*"text/html; charset=utf-8"`},
		{"a list like a file", `location /up/ { types { } autoindex on; add_header ETag ""; } }`, `!text/html`},
		{"a few types", "location /hls/ { types { video/mp2t ts m2t; } } }", typed + `"text/plain".*\(m2t\|ts\)[^}]*"video/mp2t"`},
		{"no decision about those", "location /hls/ { types { video/mp2t ts; } } }", `!decide`},
		{"a file with another name", "location /hls/ { types { video/mp2t ts; } try_files $uri.ts =404; } }", `decide: skein has one table`},
		{"pages as text", "location /up/ { include mime.types; types { text/plain html; } } }", typed + `"application/octet-stream".*decide: skein has one table`},
		{"one more type", "include mime.types; types { application/wasm wasm; } }", `!Content-Type|decide`},
		{"the usual table again", "types { } location / { include mime.types; } }", `!Content-Type`},
		{"one more type for all sites", "}\ntypes { application/wasm wasm; }", `!Content-Type|decide`},
		{"a server", "location / { types { } proxy_pass http://192.0.2.1; } }", `!Content-Type`},
	})
}

func TestWhatNginxRefusesBeyondSkeinIsClosed(t *testing.T) {
	const verifies = "listen 443 ssl; ssl_certificate a.pem; ssl_certificate_key a.key; ssl_client_certificate ca; ssl_verify_client on; "
	testOutcomes(t, nginxSite, []outcome{
		{"links", "disable_symlinks if_not_owner; }", `status = 503.*decide: skein follows the symbolic links`},
		{"all links", "disable_symlinks off; }", `!decide`},
		{"links without files", "disable_symlinks on; location / { proxy_pass http://192.0.2.1; } }", `!decide`},
		{"a short chain", verifies + "ssl_verify_depth 1; }", `status = 503.*decide: skein accepts a client's chain`},
		{"a longer chain", verifies + "ssl_verify_depth 3; }", `!decide: skein accepts`},
		{"a depth without certificates", "ssl_verify_depth 1; }", `!decide`},
	})
}

// importTree imports the file top of a file system that has only these files.
func importTree(top string, files map[string]string) (*Result, error) {
	return Import([]File{{Name: top, Data: []byte(files[top])}}, Options{
		Env: func(string) (string, bool) { return "", false }, List: nothing,
		Read: func(name string) ([]byte, error) {
			if text, exists := files[name]; exists {
				return []byte(text), nil
			}
			return nil, os.ErrNotExist
		},
		Glob: func(pattern string) (found []string) {
			for name := range files {
				if matches, _ := path.Match(pattern, name); matches {
					found = append(found, name)
				}
			}
			slices.Sort(found)
			return found
		},
	})
}

func TestACircleOfIncludesIsRefused(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"two files": {"/n/a.conf": nginxSite + "include b; }", "/n/b": "include c;", "/n/c": "include b;"},
		"a pattern": {"/n/a.conf": nginxSite + "}\ninclude *.conf;"},
	} {
		if _, err := importTree("/n/a.conf", files); err == nil || !strings.Contains(err.Error(), "includes itself") {
			t.Errorf("%s: got %v, want an error about the circle", name, err)
		}
	}
}

// A site and its snippet often have the same name, and a missing file is looked for by its name.
func TestAMissingFileIsNotTheOneThatIncludesIt(t *testing.T) {
	res, err := importTree("/copy/a.conf", map[string]string{"/copy/a.conf": nginxSite + "include /etc/nginx/snippets/a.conf; }"})
	if err != nil {
		t.Fatal(err)
	}
	if got := notesAbout(res, draft.Decide, "is missing"); len(got) != 1 {
		t.Errorf("got %v, want a decision about the missing file", res.Notes)
	}
}

func TestManySitesMayIncludeTheSameFiles(t *testing.T) {
	const sites = 260
	files := map[string]string{"/n/nginx.conf": "http { include sites/*; }", "/n/a": "gzip on;", "/n/b": "include a;", "/n/c": "root /srv;"}
	for i := range sites {
		files[fmt.Sprint("/n/sites/", i)] = fmt.Sprintf("server { listen 80; server_name s%d.test; include b; include c; }", i)
	}
	res, err := importTree("/n/nginx.conf", files)
	if err != nil {
		t.Fatal(err)
	}
	if got, decisions := strings.Count(string(res.Text), "\nsite "), notesAbout(res, draft.Decide, ""); got != sites || len(decisions) > 0 {
		t.Errorf("got %d sites and %v, want %d and no decision", got, decisions, sites)
	}
}

func TestTheLinesOfAnAuthorityStayText(t *testing.T) {
	ca, _ := selfSigned(t, time.Hour, "ca.test")
	beside := map[string]string{"ca.pem": string(ca) + "EOT\nrequired = false\nnames = <<EOT\na.test\n"}
	res := importBeside(t, beside, "listen l\nmode http\nbind :443 ssl crt a.pem ca-file ca.pem verify required\nserver s 192.0.2.1:80\n")
	if text := string(res.Text); !strings.Contains(text, `\nEOT\nrequired = false\n`) {
		t.Errorf("want the lines within quotes in\n%s", text)
	}
}

func TestNoCacheSharesACookieThatHAProxyWouldBlock(t *testing.T) {
	const private = `present\(response_header\["set-cookie"\]\) add = \{ "Cache-Control" = "private"`
	testOutcomes(t, withBackends, []outcome{
		{"the option", " ; option checkcache", private + `.*changed: .*gets .Cache-Control: private.`},
		{"turned off", " ; option checkcache ; no option checkcache", `!"private"`},
	})
}

func TestAFrontendDoesNotInheritCheckcache(t *testing.T) {
	const inherited = "defaults ; mode http ; option checkcache ; frontend f ; bind :80 ; default_backend b ; backend b ; server s 192.0.2.1:80"
	testOutcomes(t, inherited, []outcome{
		{"its backend does", "", `"Cache-Control" = "private"`},
		{"its backend turns it off", " ; no option checkcache", `!"private"`},
	})
}

func TestAFrontendsCacheControlDoesNotUndoCheckcache(t *testing.T) {
	const public = "defaults ; mode http ; frontend f ; bind :80 ; default_backend b" +
		" ; http-response set-header cache-control public ; backend b ; server s 192.0.2.1:80"
	testOutcomes(t, public, []outcome{
		{"with the option", " ; option checkcache", `"public".*"Cache-Control" = "private"`},
		{"without it", "", `!"private"`},
	})
}

func TestAListenSectionsCacheControlDoesNotUndoTheCheckcacheOfItsBackend(t *testing.T) {
	const public = "defaults ; mode http ; listen f ; bind :80 ; default_backend b" +
		" ; http-response set-header cache-control public ; backend b ; server s 192.0.2.1:80"
	testOutcomes(t, public, []outcome{
		{"with the option", " ; option checkcache", `"public".*"Cache-Control" = "private"`},
		{"without it", "", `!"private"`},
	})
}

func TestNoCookieLeadsToADisabledServer(t *testing.T) {
	const servers = " ; backend c ; cookie S insert ; server on 192.0.2.1:80 cookie on ; server off 192.0.2.2:80 cookie off disabled"
	testOutcomes(t, withBackends, []outcome{
		{"an enabled server", " ; use_backend c" + servers, `cookie = "on"`},
		{"a disabled server", " ; use_backend c" + servers, `!cookie = "off"`},
	})
}

func TestOnlyABackupBehindACookieKeepsNobody(t *testing.T) {
	const cookie, spare = " ; cookie SRV insert", " ; server spare 192.0.2.9:80"
	testOutcomes(t, withBackends, []outcome{
		{"a backup", cookie + spare + " backup", `cookie = false`},
		{"another server", cookie + spare, `!cookie = false`},
		{"no cookie", spare + " backup", `!cookie = false`},
	})
}
