package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// wantParts checks the files and the report of an import. A part that begins with "!" must be absent.
func wantParts(t *testing.T, beside map[string]string, text string, parts ...string) {
	t.Helper()
	res := importBeside(t, beside, text)
	all := singleSpaced(res.Text) + " " + singleSpaced(res.NodeFiles[0].Data) + "\n" + notesOf(res, draft.Decide) + notesOf(res, draft.Changed)
	for _, part := range parts {
		if absent, is := strings.CutPrefix(part, "!"); strings.Contains(all, absent) == is {
			t.Errorf("%q: want %s in\n%s", text, part, all)
		}
	}
}

func TestLinesOfHAProxyKeepTheirMeaning(t *testing.T) {
	const users = "\nuserlist u\nuser ann insecure-password a"
	for lines, parts := range map[string][]string{
		"":                                     {`client = "168h"`, `response = "168h"`, `server = "168h"`},
		"timeout client 1m\ntimeout server 1m": {"!168h"},
		"stick-table type ip size 1g\nstick on src":         {"size = 10000000", "at most 10000000"},
		"stick-table type ip size 1x\nstick on src":         {"1x is not a size"},
		"cookie secure insert domain a.test domain b.test":  {`name = "secure" domain = "b.test" }`},
		"server b tcp4@192.0.2.2:80":                        {`"192.0.2.2:80"`},
		"server b tcp6@[2001:db8::1]:80":                    {`"[2001:db8::1]:80"`},
		"http-request deny if { query -m beg a= }":          {`"^[^?]*\\?a="`},
		"http-request auth unless { http_auth(u) }" + users: {`realm = "l"`},
		"http-request auth realm a if { path /a } !{ http_auth(u) }\nhttp-request auth realm b unless { http_auth(u) }" + users: {draft.FirstRealm.Why},
	} {
		wantParts(t, nil, fmt.Sprintf(inProxy, lines), parts...)
	}
}

func TestEachBackendThatPassesTheClientsChainOnIsReported(t *testing.T) {
	const file = "defaults\nmode http\nfrontend f\nbind :80\nuse_backend a if { path /a }\ndefault_backend b\n" +
		"backend a\nserver s 192.0.2.1:80\n%s\nbackend b\nserver s 192.0.2.2:80\n%s\n"
	const overwrite = "http-request set-header X-Forwarded-For %[src]"
	wantParts(t, nil, fmt.Sprintf(file, overwrite, ""), draft.ProxyInFront.Why)
	wantParts(t, nil, fmt.Sprintf(file, overwrite, overwrite), "!"+draft.ProxyInFront.Why)
	wantParts(t, nil, "server { listen 80; root /srv; location ~ \\.php$ { fastcgi_pass 192.0.2.1:9000; } }", draft.ProxyInFront.Why)
}

func TestAMissingCertificateMayBeABundle(t *testing.T) {
	file := fmt.Sprintf(inProxy, "bind :443 ssl crt /tls/site.pem")
	bundle := map[string]string{"/tls/site.pem.rsa": "PRIVATE KEY", "/tls/site.pem.ecdsa": "PRIVATE KEY"}
	wantParts(t, bundle, file, `["site-rsa", "site-ecdsa"]`, `"/tls/site.pem.ecdsa"`, `!"/tls/site.pem"`)
	bundle["/tls/site.pem"] = "PRIVATE KEY"
	wantParts(t, bundle, file, "!site-rsa")
}

func TestTheFirstLineOfPEMInAHeaderExcusesNoEncoding(t *testing.T) {
	text := fmt.Sprintf(inProxy, "http-request set-header A \"-----BEGIN CERTIFICATE----- x\"\nhttp-request set-header B p\xe4ss")
	if _, err := alone([]byte(text)); err == nil || !strings.Contains(err.Error(), "not UTF-8") {
		t.Errorf("got %v, want the line refused", err)
	}
}

func TestLinesOfNginxKeepTheirMeaning(t *testing.T) {
	for lines, parts := range map[string][]string{
		"gzip on":       {`compression_types = ["text/html"]`},
		"charset utf-8": {`"text/javascript"`, "; charset=utf-8", "!adds no charset"},
		"charset utf-8; location /b { charset off; } gzip off":   {"adds no charset to scripts"},
		"proxy_read_timeout 10s":                                 {`response = "10s"`, `!server = "10s"`}, // Sending may still take a minute.
		"charset koi8-r":                                         {"adds no charset to scripts"},
		`location = /env.js { return 200 "a=1"; } gzip off`:      {`content_type = "application/javascript"`},
		`if ($args ~ "^author=") { return 403; } gzip off`:       {`"^[^?]*\\?(?:author=)"`},
		"location /b { proxy_pass https://192.0.2.2; } gzip off": {"renegotiates"},
		"add_header A a always; add_header B b":                  {`not_on_errors = "B" always = true`},
	} {
		wantParts(t, nil, fmt.Sprintf(inNginx, lines), parts...)
	}
}

func TestAnErrorPageIsNotCachedLikeTheLocationThatFailed(t *testing.T) {
	const file = `server { listen 80; root /srv; add_header Cache-Control max-age=1 always; error_page 404 500 502 /e.html;
		location /b/ { add_header %s always; %s } }`
	const long, proxy = "Cache-Control max-age=999", "proxy_pass http://192.0.2.1;"
	const ofPage = ` remove = "Cache-Control" add = { "Cache-Control" = "max-age=1" } always = true`
	for _, action := range []string{"", "return 404;"} {
		wantParts(t, nil, fmt.Sprintf(file, long, action), `when = one_of(status, ["404", "500", "502", "503"])`+ofPage)
	}
	wantParts(t, nil, fmt.Sprintf(file, long, proxy), `when = one_of(status, ["502", "503"])`+ofPage)
	for _, header := range []string{"Cache-Control max-age=1", "Cache-Control no-store", "Access-Control-Allow-Origin *"} {
		wantParts(t, nil, fmt.Sprintf(file, header, proxy), "!one_of(status")
	}
}

func TestScriptsOfKeepalivedKeepTheirWordsAndAccounts(t *testing.T) {
	const shell = "as a shell would"
	for lines, parts := range map[string][]string{
		`notify_master "/bin/curl http://a.test/?a=1&b=2 -u a:p$*(~"`: {`["/bin/curl", "http://a.test/?a=1&b=2", "-u", "a:p$*(~"]`, "!" + shell},
		`notify_master "/bin/sh -c 'a | b'"`:                          {`["/bin/sh", "-c", "a | b"]`, "!" + shell},
		`notify_master "/a b\ c ''"`:                                  {`["/a", "b c", ""]`},
		`notify_master "/a | /b"`:                                     {`["/bin/sh", "-c", "/a | /b"]`, shell},
		`notify_master "/a >/dev/null 2>&1"`:                          {`"/a >/dev/null 2>&1"`, shell},
		`notify_master "/a b &"`:                                      {`["/bin/sh", "-c", "/a b &"]`, shell},
		`notify "/a &"`:                                               {`"-c", "/a \"$@\" &", "sh", "INSTANCE"`},
		`notify_master "/a &>/dev/null && /b &>> /log"`:               {`"/a >/dev/null 2>&1 && /b >> /log 2>&1"`},
		`notify "/a 2>&1&"`:                                           {`"/a 2>&1 \"$@\" &"`},
		`notify_master "/a b;/c"`:                                     {`["/a", "b;/c"]`, "splits it at `;`"},
		"notify /a":                                                   {`stop = ["/a", "INSTANCE", "v", "STOP", "100"]`, "!user ="},
		"state MASTER\nnotify /a":                                     {`"MASTER", "255"]`},
		"notify /a ann staff":                                         {`user = "ann" group = "staff"`},
		"notify_backup /a\nnotify_stop /b":                            {`standby = ["/a"] stop = ["/b"]`},
	} {
		wantParts(t, nil, fmt.Sprintf(inInstance, lines), parts...)
	}
	file, users := fmt.Sprintf(inInstance, "notify_master /a"), map[string]string{"/etc/passwd": "root:x:0:0\nkeepalived_script:x:9:9\n"}
	wantParts(t, users, file, `user = "keepalived_script"`)
	wantParts(t, users, "global_defs {\nscript_user root\n}\n"+file, "!user =")
	wantParts(t, nil, "global_defs {\nscript_user ann staff\n}\n"+file, `user = "ann" group = "staff"`)
}
