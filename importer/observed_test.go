package importer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

func TestServersGetEachForwardingHeaderOnce(t *testing.T) {
	const (
		both     = inProxy + "bind :443 ssl crt a.pem\n"
		apart    = "defaults\nmode http\nfrontend f\nbind :80\nhttp-request del-header X-Forwarded-For\ndefault_backend b\nbackend b\nserver a 192.0.2.1:80\n%s"
		add, set = "http-request add-header X-Forwarded-", "http-request set-header X-Forwarded-"
		trusts   = "http-request set-src hdr(x-forwarded-for) if { src 192.0.2.5 }\n"
		client   = `set = { "X-Forwarded-For" = "${client}" }`
		https    = `set = { "X-Forwarded-Proto" = "https" }`
	)
	testContrasts(t, []contrast{
		{inProxy, add + "Proto https", add + "Proto http", https},
		{inProxy, add + "Proto https\n" + add + "Proto https", add + "Proto https\n" + add + "Proto wss", https},
		{inProxy, add + "Proto https if METH_POST", "", https},
		{both, set + "Proto http\n" + set + "Proto https if { ssl_fc }", set + "Proto http if !{ ssl_fc }\n" + set + "Proto https if { ssl_fc }", https},
		{both, set + "Proto http", set + "Proto %[ssl_fc,iif(https,http)]", "X-Forwarded"},
		{inProxy, "# why\n" + set + "For %[src]", "", "# why"},
		{inProxy, trusts + set + "For %[src]", set + "For %[src]", client},
		{inProxy, trusts + add + "For a", add + "For a", "add = {"},
		{inProxy, set + "For a\noption forwardfor", set + "For a\noption forwardfor if-none", `"a, ${client}"`},
		{apart, "option forwardfor", "option forwardfor header X-Client\nbackend c\noption forwardfor", client},
		{inNginx + "proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;", "set_real_ip_from 192.0.2.5", "gzip off", `"$1, ")}${client}"`},
		{inNginx, "proxy_set_header A 1; proxy_set_header A 2", "proxy_set_header A 2; proxy_set_header A 2", `add = { "A" = "2" }`},
	})
}

func TestEveryListAndGroupOfALoginIsAdmitted(t *testing.T) {
	const (
		file = inProxy + "userlist a\ngroup g users ann\ngroup h users bob\nuser ann insecure-password 1\nuser bob insecure-password 2\n" +
			"userlist b\nuser eve insecure-password 3\nuser ann insecure-password 1\nuserlist a-b\nuser ann insecure-password 4\n"
		auth = "\nhttp-request auth unless { http_auth(a) }"
	)
	testContrasts(t, []contrast{
		{file, auth + " || { http_auth(b) }", auth, "eve:"},
		{file, "http-request auth if !{ http_auth(a) } !{ http_auth(b) }", auth, "eve:"},
		{file, "http-request auth unless { http_auth_group(a) g h }", "http-request auth unless { http_auth_group(a) g }", "bob:"},
		{file, auth + " || { http_auth(a-b) }", auth + " || { http_auth(b) }", "decide: the user ann has several"},
		{file, auth + auth + " || { http_auth(b) }", auth + "\nhttp-request auth unless { http_auth_group(a) g h }", "decide:"},
		{file, auth + " || { http_auth(b) }\nhttp-request auth unless { http_auth(a-b) }", auth, `userlist "a-b-2"`},
	})
}

func TestSlowUploadsStayPermitted(t *testing.T) {
	testContrasts(t, []contrast{{inProxy, "", "mode tcp", "min_rate { request = 0 response = 0 }"}})
}

func TestEachFrontendLogsItsOwnValues(t *testing.T) {
	const (
		other  = "listen o\nmode http\nbind :81\nserver a 192.0.2.1:80\nlog stdout local0\ncapture request header Cookie len 6\n"
		file   = other + inProxy + "log stdout local0\ncapture request header Agent len 9\ncapture response header Type len 2000\n"
		format = "log-format %[capture.req.hdr(0)"
	)
	testContrasts(t, []contrast{
		{file, format + "]", format + ",sha1,hex]", `${replace(header["Agent"], "^(.{9}).+", "$1")}`},
		{file, format + ",json(utf8s)]", "declare capture request len 5\n" + format + "]", `header["Agent"]`},
		{file, "declare capture response len 5\n" + format + ",lower]", "http-request capture path len 5\n" + format + ",lower]", `lower(header["Agent"])`},
		{file, "log-format %[capture.res.hdr(0)]", "log-format %[capture.res.hdr(1)]", `response_header["Type"], "^(.{1000})`},
		{file, "log-format %ac/%fc/%bc/%sc%hr", "log-format %ac/%fc/%bc/%sc", `headers = "Agent"`},
		{file, "capture request header agent len 1", "", "does not have this value"},
		{file, "log-format %fi/%Ts", "", `"${destination}/${replace(time_unix, "[.].*", "")}"`},
		{file, "log-format %ac/%fc/%bc/%sc", "option httplog", "lines have the format"},
		{inProxy, other, "", "log = false"},
		{file, "log-format %{+X}ci", "log-format %ci", "hexadecimal"},
		{file, "log 192.0.2.8 local0", "log 192.0.2.8 local0 notice", "syslog://192.0.2.8"},
		{other + inProxy, "log stdout local0", "", `when = frontend == "o"`},
		{other + inProxy, "log stdout local0 notice", "log stdout local0 debug", "log = false"},
	})
	var targets string
	for i := range 16 {
		targets += fmt.Sprintf("log 192.0.2.%d local0\n", i+1)
	}
	testContrasts(t, []contrast{
		{inProxy, targets + "log stdout local0", targets, "decide: skein has at most 16"},
	})
	if got := importWith(t, inProxy, targets+"log stdout local0"); strings.Count(got, "decide:") != 1 {
		t.Errorf("want one decision in\n%s", got)
	}
}

func TestEachServerKeepsItsLogs(t *testing.T) {
	const (
		two  = "server { listen 80; server_name b.test; return 204; }\n" + "server { listen 80; server_name a.test; %s; location / { return 204; } }\n"
		main = "access_log /main;\n"
		own  = `host = "a.test" log { to = "/own"`
	)
	testContrasts(t, []contrast{
		{two, "access_log /own if=$http_a", "access_log /own; access_log off", `host = "a.test" log "own" {`},
		{main + two, "access_log /own", "access_log /main; access_log /own", own},
		{main + two, "access_log /main; access_log /own", "access_log /own", `host = "a.test" log "own"`},
		{main + two, "location /a { access_log /own; return 204; } gzip off", "access_log /own", `"/main" format = "combined" when = !starts_with(path, "/a")`},
		{main + "access_log /second;\n" + two, "access_log /own", "access_log /own; access_log /more", `log "second" { to = "/second" when = frontend == ""`},
		{two, "access_log syslog:server=192.0.2.5,facility=none", "access_log syslog:server=192.0.2.5", "decide: skein refuses this log"},
		{inNginx, "location /b { access_log /own; } gzip off", "access_log /own", "logs of its first location"},
		{"log_format own %s;\naccess_log /a own;\nserver { listen 80; return 204; }", "$msec", "$status", "${time_unix}"},
	})
}

func TestIdiomsAreConvertedOnlyWhereTheyMeanTheSame(t *testing.T) {
	const (
		raw      = "server { listen 80; location /a/ { rewrite ^ $request_uri; rewrite %s; proxy_pass http://192.0.2.1$uri; } }"
		strip    = "^/a(/.*) $1 break"
		again    = "server { listen 80; location /u { root /srv; if (!-f $request_filename) { rewrite (.*) /$1 last; break; } } location / { proxy_pass http://192.0.2.1%s } }"
		stripped = "server { listen 80; location %s { rewrite ^/a(.*)$ $1 break; proxy_pass http://192.0.2.1; } }"
		program  = "server { listen 80; root /srv; location ~ \\.php$ { fastcgi_pass 192.0.2.1:9000; fastcgi_param %s; } }"
	)
	testContrasts(t, []contrast{
		{raw, "^/a(/.*) $1/b break", strip, "decide:"},
		{raw, "^/a(/[a-z]*) $1 break", strip, "decide:"},
		{raw, strip, "^/b(/.*) $1 break", `(?:^/a(/.*))`},
		{raw, "^/a(/.*) $1 last", strip, "decide:"},
		{raw, strip + "; rewrite a b break", strip, "decide:"},
		{again, ";", "/v2/;", "otherwise ="},
		{again, ";", "; rewrite ^/x /y;", "one leading slash"},
		{again, "; } location ~ ^/static/ { deny all;", "; } location ~ secret { deny all;", "otherwise ="},
		{stripped, "/a", "/a/", `matches(path, "^/a[^/]")`},
		{inNginx, "return 302 /$is_args$host$args", "return 302 /$is_args$query_string", "decide:"},
		{inNginx, "try_files a /b.html", "try_files _ /b.html", "decide:"},
		{"upstream u { server unix:%s; }\nserver { listen 80; location / { proxy_pass http://u; } }", "///run/a", "/run/b", `"unix:/run/a"`},
		{program, "SCRIPT_NAME /b$fastcgi_script_name", "SCRIPT_NAME $fastcgi_script_name", "SCRIPT_NAME is"},
	})
}

func TestTheReportEndsWithRoutineRemarks(t *testing.T) {
	res, err := alone([]byte("server {\nlisten 80;\nroot /srv;\netag off;\n}"))
	if err != nil {
		t.Fatal(err)
	}
	res.Tasks = append(res.Tasks, "copy")
	res.AddNotes([]draft.Note{{Kind: draft.Decide, What: "link"}})
	if got := []string{res.Notes[0].What, res.Notes[1].What}; !slices.Equal(got, []string{"link", "etag off"}) || len(res.Tasks) != 2 {
		t.Errorf("got the notes %q and the tasks %q", got, res.Tasks)
	}
}

func TestTheCopyLogsOnlyComparableValuesToStandIns(t *testing.T) {
	const haproxy = "global\nlog /dev/log local0\nlog 192.0.2.8 local0 notice\n" + inProxy + "log global\n"
	for _, c := range []struct{ file, words, want string }{
		{haproxy, "log-format %{+Q}o%ci/%Ta/%ac/%sslc", "log-format %{+Q}o%ci/0/0/0 option dontlognull log 198.19.255.2:61001 len 8192 local0 [] []"},
		{haproxy, "option httplog\noption dontlog-normal", "option httplog option dontlognull option dontlog-normal log"},
		{haproxy, "capture request header A len 5", "the log of listen l false}] [A: A-value]"},
		{haproxy, "option httplog\nmode tcp", "mode tcp [] []"},
		{"log_format f $status/$msec/$http_a;\n" + inNginx, "gzip off", `access_log off; log_format f "${status}/0/${http_a}"`},
		{"log_format f $http_a$http_host;\n" + inNginx, "access_log /a f buffer=1k if=$a", "access_log syslog:server=198.19.255.2:61001 f if=$a;"},
		{inNginx, "access_log /a missing; access_log off", ":61001 combined; access_log off;"},
		{inNginx, "location /b { access_log /b; } gzip off", "location /b { }"},
		{inNginx, "location /b { access_log /b; } gzip off", "access_log /b false}]"},
	} {
		text := fmt.Sprintf(c.file, c.words)
		copied := StandIn(detect("", text), []File{{Name: "original", Data: []byte(text)}}, Options{}, "/")
		if got := strings.Join(strings.Fields(fmt.Sprint(copied.Text, copied.Omitted, copied.Headers)), " "); !strings.Contains(got, c.want) {
			t.Errorf("%q: want %q in\n%s", c.words, c.want, got)
		}
	}
}
