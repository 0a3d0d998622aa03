package importer

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/importer/draft"
)

// importBeside imports texts on a host that has the files beside, by their paths.
func importBeside(t *testing.T, beside map[string]string, texts ...string) *Result {
	t.Helper()
	var files []File
	for i, text := range texts {
		files = append(files, File{Name: string(rune('a'+i)) + ".cfg", Data: []byte(text)})
	}
	res, err := Import(files, Options{
		Env: func(string) (string, bool) { return "", false }, Glob: nothing, Node: true,
		Read: func(name string) ([]byte, error) {
			if text, exists := beside[name]; exists {
				return []byte(text), nil
			}
			return nil, os.ErrNotExist
		},
		List: func(dir string) (names []string) {
			for name := range beside {
				if path.Dir(name) == path.Clean(dir) {
					names = append(names, path.Base(name))
				}
			}
			return names
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return res
}

func notesAbout(res *Result, kind draft.Kind, why string) []draft.Note {
	return slices.DeleteFunc(slices.Clone(res.Notes), func(n draft.Note) bool {
		return n.Kind != kind || !strings.Contains(n.Why+n.Way, why)
	})
}

func singleSpaced(text []byte) string { return strings.Join(strings.Fields(string(text)), " ") }

func TestADefaultBackendThatRejectsLeavesTheOthersOpen(t *testing.T) {
	const file = "frontend f\nbind :443\ntcp-request inspect-delay 5s\nuse_backend app if { req.ssl_sni -i a.test }\n" +
		"default_backend rest\nbackend app\nserver a 192.0.2.1:443\nbackend rest\n"
	for lines, open := range map[string]bool{
		"tcp-request content reject":                                              true,
		"tcp-request content silent-drop":                                         true,
		"tcp-request content reject\nserver b 192.0.2.2:443":                      true,
		"description has no server":                                               true,
		"tcp-request content reject if { src 192.0.2.9 }\nserver b 192.0.2.2:443": false,
		"tcp-request content accept if { src 192.0.2.9 }\ntcp-request content reject\nserver b 192.0.2.2:443": false,
	} {
		res := importBeside(t, nil, file+lines)
		text := singleSpaced(res.Text)
		got := len(notesAbout(res, draft.Decide, "")) == 0 && !strings.Contains(text, "deny") &&
			!strings.Contains(text, `backend = "rest"`) && strings.Contains(text, `backend = "app"`)
		if got != open {
			t.Errorf("%q: only the named route serves: got %v, want %v\n%s%v", lines, got, open, res.Text, res.Notes)
		}
	}
}

func TestAConditionThatAMapHasTheKeyNeedsNoDecision(t *testing.T) {
	beside := map[string]string{"/m": "# names\na.test app\nb.test app\n", "/n": "192.0.2.0/24 office\n", "/empty": ""}
	const http, lookup = "mode http\n", "req.hdr(host),lower,map(/m)"
	for lines, want := range map[string]string{
		http + "use_backend %[" + lookup + "] if { " + lookup + " -m found }":                       `{ backend = map("m") }`,
		http + "acl known hdr(host),lower,map(/m) -m found\nuse_backend %[" + lookup + "] if known": `{ backend = map("m") }`,
		"use_backend %[req.ssl_sni,lower,map(/m)] if { req.ssl_sni,lower,map(/m) -m found }":        `sni = "*" backend = map("m")`,
		http + "use_backend %[req.hdr(host),lower,map(/m,rest)] if { " + lookup + " -m found }":     `host = ["a.test", "b.test"]`,
		http + "use_backend app if { src,map_ip(/n) -m found }":                                     `in_cidr(client, ["192.0.2.0/24"])`,
		http + "use_backend app if { path,map_beg(/m) -m found }":                                   `starts_with(path, "b.test")`,
		http + "use_backend app if { path /a } !{ path,map(/empty) -m found }":                      `path = "/a" backend`,
		http + "use_backend app if { path,map(/missing) -m found }":                                 "not converted",
		http + "use_backend app if { path,map(/m,app) -m found }":                                   "not converted",
	} {
		res := importBeside(t, beside, "frontend f\nbind :80\n"+lines+"\ndefault_backend rest\n"+
			"backend app\nserver a 192.0.2.1:80\nbackend rest\nserver a 192.0.2.2:80\n")
		decides := len(notesAbout(res, draft.Decide, "")) > 0
		if !strings.Contains(singleSpaced(res.Text), want) || decides != (want == "not converted") {
			t.Errorf("%q: want %s in\n%s%v", lines, want, res.Text, res.Notes)
		}
	}
}

func TestABlankFileAmongOthersIsSkipped(t *testing.T) {
	const service = "listen a\nbind :80\nserver a 192.0.2.1:80\n"
	want := importBeside(t, nil, service).Text
	for _, blank := range []string{"", " \r\n\t\n", "# managed by a tool\n\n  # nothing\n", "! of keepalived\n"} {
		if got := importBeside(t, nil, blank, service, blank); string(got.Text) != string(want) || len(got.Programs) != 1 {
			t.Errorf("%q: got %v and\n%s", blank, got.Programs, got.Text)
		}
		if _, err := alone([]byte(blank)); err == nil {
			t.Errorf("%q alone was imported", blank)
		}
	}
}

func TestADirectoryOfCertificatesIsOneRemark(t *testing.T) {
	res := importBeside(t, map[string]string{"/certs/a.pem": ""},
		"listen a\nbind :443 ssl crt /certs\nbind :444 ssl crt /certs/\nserver a 192.0.2.1:80\n")
	if len(notesAbout(res, draft.Changed, "fixed list")) != 1 || len(notesAbout(res, draft.Decide, "fixed list")) > 0 {
		t.Errorf("got %v, want one remark", res.Notes)
	}
}

func TestAFrontendShowsNoCertificateOfAnother(t *testing.T) {
	res := importBeside(t, map[string]string{"/public/a.pem": "", "/public/b.pem": "", "/office/c.pem": ""},
		"listen a\nbind :443 ssl crt /public\nserver a 192.0.2.1:80\nlisten b\nbind :444 ssl crt /office\nserver a 192.0.2.1:80\n")
	if text := string(res.Text); !strings.Contains(text, `["a", "b"]`) || regexp.MustCompile(`(?m)^ *certificates *=.*"\*"`).MatchString(text) {
		t.Errorf("got\n%swant fixed lists", text)
	}
}

// Two directories have a file of the same name, so one of the two needs a block.
func TestNodeFileNamesTheDirectoriesOfCertificates(t *testing.T) {
	res := importBeside(t, map[string]string{"/certs/a.pem": "", "/certs/_.b.pem": "", "/certs/_.b.key": "", "/more/a.pem": ""},
		"listen a\nbind :443 ssl crt /certs crt /more\nserver a 192.0.2.1:80\n")
	text := strings.Replace(string(res.NodeFiles[0].Data), "[]", `["198.51.100.1"]`, 1)
	n, found := config.ParseNode("node.hcl", []byte(text))
	if n == nil {
		t.Fatalf("%v in\n%s", found, text)
	}
	if !slices.Equal(n.CertificateDirectories, []string{"/certs", "/more"}) || len(n.Certificates) != 1 || n.Certificates[0].Chain != "/more/a.pem" {
		t.Fatalf("got\n%swant both directories, and a block for /more/a.pem", text)
	}
	if want := `["wildcard.b", "*"]`; !strings.Contains(string(res.Text), want) {
		t.Errorf("got\n%swant the certificates %s", res.Text, want)
	}
}

func TestAnInvalidNodeFileIsADecision(t *testing.T) {
	for rise, want := range map[string]int{"100": 0, "1000": 1} {
		res := importBeside(t, nil, "vrrp_script c {\nscript /bin/c\nrise "+rise+"\n}\n"+instanceWith("track_script {\nc\n}"))
		got := notesAbout(res, draft.Decide, "node.hcl")
		if len(got) != want || res.Found.HasErrors() != (want > 0) || want > 0 && got[0].Line != 3 {
			t.Errorf("rise %s: got %v and %v, want %d decisions in line 3", rise, res.Notes, res.Found, want)
		}
	}
}

func TestAppendingToForwardedForIsOneRemark(t *testing.T) {
	const appends = "proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;"
	nginx := func(lines string) string {
		return "server { listen 80; " + lines + " location /a { proxy_pass http://192.0.2.1; } location /b { proxy_pass http://192.0.2.2; } }"
	}
	const haproxy = "listen a\nmode http\nbind :80\nserver a 192.0.2.1:80\n"
	for text, want := range map[string]int{
		nginx(appends): 1,
		nginx(appends + "set_real_ip_from 192.0.2.9; real_ip_header X-Forwarded-For;"):                       0,
		nginx("proxy_set_header X-Forwarded-For $remote_addr;"):                                              0,
		"defaults\noption forwardfor\n" + haproxy + "listen b\nmode http\nbind :81\nserver a 192.0.2.1:80\n": 1,
		haproxy + "http-request add-header X-Forwarded-For %[src]\n":                                         1,
		haproxy + "http-request set-header X-Forwarded-For %[src]\n":                                         0,
		haproxy + "option forwardfor\nhttp-request del-header X-Forwarded-For\n":                             0,
		haproxy + "option forwardfor\nhttp-request set-src hdr(x-forwarded-for) if { src 192.0.2.9 }\n":      0,
		haproxy + "option forwardfor except 127.0.0.1\n":                                                     2,
		haproxy + "mode tcp\noption forwardfor\n":                                                            0,
		haproxy: 1, // It passes the header of a proxy in front on.
		"listen a\nmode http\nbind :80\nhttp-request deny\n": 0,
	} {
		if got := notesAbout(importBeside(t, nil, text), draft.Changed, "`trusted`"); len(got) != want {
			t.Errorf("%q: got %v, want %d remarks", text, got, want)
		}
	}
}

func TestTheMonitorKeepsItsTextAndHeaders(t *testing.T) {
	const monitor, fails = "monitor-uri /up\n", "monitor fail if { src 192.0.2.9 }\n"
	testContrasts(t, []contrast{
		{inProxy, monitor, "", `Service ready.\n</body></html>\n" content_type = "text/html" } response_headers { set = { "Cache-Control" = "no-cache" } }`},
		{inProxy, monitor + fails, monitor, "No server is available"},
		{inProxy, monitor + fails + "errorfile 503 /srv/sorry.http", monitor + fails, "page = true"},
		{inProxy, monitor + "errorfile 200 /srv/up.http", monitor + fails + "errorfile 503 /srv/up.http", "decide: /srv/up.http is missing"},
		{inProxy, monitor + "errorfile 200 /srv/a.http", monitor + "errorfile 200 /srv/a.http\nerrorfile 200 /srv/b.http", "a.http is missing"},
	})
	res := importBeside(t, map[string]string{"/old": "HTTP/1.0 200 OK\r\n\r\nold", "/up": "HTTP/1.0 200 OK\r\nContent-Type: text/css\r\nContent-Length: 4\r\nX-Up: 1\r\n\r\nfine"},
		"listen a\nmode http\nbind :80\nserver a 192.0.2.1:80\nerrorfile 200 /old\nerrorfile 200 /up\n"+monitor)
	const want = `body = "fine" content_type = "text/css" } response_headers { set = { "X-Up" = "1" } }`
	if !strings.Contains(singleSpaced(res.Text), want) {
		t.Errorf("want %s in\n%s", want, res.Text)
	}
}

// nginx compares the size of a body when it has found a location, and a server's `return` comes first.
func TestAServerThatOnlyRedirectsTakesAnyBody(t *testing.T) {
	const server = "server { listen 80; %s }"
	testContrasts(t, []contrast{
		{server, "location / { return 301 https://a.test; }", "return 301 https://a.test;", "max_body"},
		{server, "location / { return 204; }", "if ($host = a.test) { return 302 https://a.test; } return 404;", "max_body"},
	})
}

func TestAPathThatMayLoseItsSlashIsReported(t *testing.T) {
	const note = "changed: if the new path does not begin with a slash"
	testContrasts(t, []contrast{
		{inProxy, `http-request replace-path /app(.*) \1`, `http-request replace-path /app/(.*) /\1`, note},
		{inProxy, `http-request set-path %[path,regsub(^/app,)]`, `http-request set-path %[path,regsub(^/app/,/)]`, note},
	})
}
