//go:build e2e

package importer_test

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/importer/verify"
	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testkit/testbinary"
)

// `skein import --verify` finds a difference that only one path has, and touches neither the
// servers, the logs nor the scripts of the file.
func TestVerifyComparesWithoutTouchingTheHost(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	for _, c := range []struct{ name, text, request, omitted string }{
		{"nginx.conf", `server {
			listen 8080;
			access_log DIR/touched;
			location / { proxy_pass http://unix:DIR/app.sock; }
			location /api/ { proxy_pass http://127.0.0.1:9001/; proxy_set_header Host $host; }
			location /static/ { root DIR; }
			location /office/ { allow 192.0.2.0/24; deny all; proxy_pass http://unix:DIR/app.sock; }
			location /reports/ { proxy_method POST; proxy_pass http://unix:DIR/app.sock; }
			location /tools/ { perl "sub { open F, '>DIR/touched' }"; return 204; }
		}`, "/reports/", "perl"},
		{"haproxy.cfg", `global
			lua-load DIR/touch.lua
			stats socket DIR/touched
		frontend web
			mode http
			bind :8080
			http-request lua.greet
			http-request set-header X-Version %[req.ver] if { path_beg /reports/ }
			default_backend app
		backend app
			mode http
			server a DIR/app.sock check`, "/reports/", "lua.greet"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, err := os.MkdirTemp("", "verify") // The path of a socket has to be short.
			must(t, err)
			defer os.RemoveAll(dir)
			server, err := net.Listen("unix", filepath.Join(dir, "app.sock"))
			must(t, err)
			defer server.Close()
			must(t, os.WriteFile(filepath.Join(dir, "touch.lua"), fmt.Appendf(nil, `io.open("%s/touched", "w")`, dir), 0o644))
			must(t, os.WriteFile(filepath.Join(dir, c.name), []byte(strings.ReplaceAll(c.text, "DIR", dir)), 0o644))

			cmd := exec.Command(testbinary.Path(t), "import", "--verify", "-o", "json", filepath.Join(dir, c.name))
			out, _ := cmd.Output()
			var doc struct {
				Verified []struct {
					Differences []struct{ Request string }
					Known       []struct{ Request string }
					Allowed     []struct{ Code string }
					Omitted     []struct{ What string }
				}
			}
			if json.Unmarshal(out, &doc) != nil || len(doc.Verified) != 1 || cmd.ProcessState.ExitCode() != 2 {
				t.Fatalf("%v:\n%s", cmd.ProcessState, out)
			}
			got := doc.Verified[0]
			if len(got.Differences) == 0 || !strings.Contains(fmt.Sprint(got.Omitted), c.omitted) {
				t.Errorf("got %+v, want differences, and %s omitted", got, c.omitted)
			}
			for _, want := range []string{"/api/a%40b", "OTHER.EXAMPLE", "missing_file", "no_index"} {
				if known := fmt.Sprint(got.Known, got.Allowed); c.name == "nginx.conf" && !strings.Contains(known, want) {
					t.Errorf("got the known differences %s, want %s among them", known, want)
				}
			}
			for _, d := range got.Differences {
				if !strings.Contains(d.Request, c.request) {
					t.Errorf("%s differs, want only %s", d.Request, c.request)
				}
			}
			if _, err := os.Stat(filepath.Join(dir, "touched")); err == nil {
				t.Error("a script has run, or a file was written")
			}
			if lab.Readable(listenerSocket{server.(*net.UnixListener)}) {
				t.Error("the real server has got a connection")
			}
		})
	}
}

// listenerSocket lets lab.Readable look for a waiting connection.
type listenerSocket struct{ *net.UnixListener }

func (listenerSocket) Read([]byte) (int, error) { return 0, os.ErrInvalid }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A comparison says what it has left out, and does not pass if no request got through.
func TestVerifySaysWhatItHasNotCompared(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	for name, c := range map[string]struct {
		text      string
		want, not []string
	}{
		"groups.cfg": {`userlist staff
			group admins users ann
			user ann insecure-password secret
		listen web
			mode http
			bind :8080
			http-request auth unless { http_auth_group(staff) admins }
			server a 127.0.0.1:9001`, []string{"0 opened"}, []string{"does not start"}},
		"json.conf": {`events {}
		http {
			log_format tagged escape=json '@cee: {"agent":"$http_user_agent"}';
			access_log /var/log/skein/access.log tagged;
			server { listen 8080; return 204; }
		}`, []string{"not escaped for JSON"}, nil},
		"nginx.conf": {`events {}
		http {
			perl_set $p 'sub { return 1; }';
			server {
				listen 8080;
				if ($http_user_agent = "") { return 403; }
				location / { add_header X-P $p; return 204; }
			}
		}`, []string{"perl_set", "0 opened"}, []string{"not verified"}},
		"haproxy.cfg": {`global
			lua-load /nowhere.lua
		frontend tls
			mode tcp
			bind :8080
			use_backend app if { req.rdp_cookie -m found }
		backend app
			mode tcp
			external-check command /bin/true
			server a 127.0.0.1:9001`,
			[]string{"omitted haproxy.cfg:2", "omitted haproxy.cfg:6", "omitted haproxy.cfg:9", "not compared: the times", "not verified"}, nil},
	} {
		cmd := exec.Command(testbinary.Path(t), "import", "--verify", name)
		cmd.Dir = t.TempDir()
		must(t, os.WriteFile(filepath.Join(cmd.Dir, name), []byte(c.text), 0o644))
		out, _ := cmd.CombinedOutput()
		for i, text := range append(c.want, c.not...) {
			if want := i < len(c.want); strings.Contains(string(out), text) != want {
				t.Errorf("%s: %q in the output: want %v\n%s", name, text, want, out)
			}
		}
	}
}

// A port that admits only HTTP is compared with other protocols too. The comparison finds it when
// the import loses that rule.
func TestRawProbeFindsAnOpenedPort(t *testing.T) {
	const file = "listen web\nbind :8080\ntcp-request inspect-delay 1s\n%sserver a 127.0.0.1:9001\n"
	w := newStand(t)
	opened := w.imported(t, idea{files: haproxyFile(fmt.Sprintf(file, ""))})
	must(t, w.Publish("haproxy.cfg", fmt.Sprintf(file, "tcp-request content reject if !HTTP\n")))
	probes := verify.Values{Streams: []verify.Site{{URL: "http://a.test:8080"}}}.Probes(nil, 0)
	theirs, ours := w.play(t, "haproxy.cfg", opened, verify.Lines(probes))
	if found := verify.NewJudge(opened).Compare(probes, theirs, ours); len(found) != 1 || !found[0].Opened {
		t.Errorf("got %+v, want one opened probe", found)
	}
}

// The user keeps the file and the report if the comparison fails, takes too long or is interrupted.
func TestVerifyWritesTheResultEvenIfItCannotCompare(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	const good = "upstream a { server 198.18.1.1; server 198.18.1.2; }\nserver { listen 80; location / { proxy_pass http://a; } }\n"
	for _, c := range []struct{ text, limit, want string }{
		{"server { listen 80; return 200 $unknown; }\n", "5m", "does not start"},
		{good, "100ms", "timed out"},
		{good, "5m", "was interrupted"},
	} {
		var report strings.Builder
		cmd := exec.Command(testbinary.Path(t), "import", "--verify", "--verify-timeout", c.limit, "-o", "edge.hcl", "nginx.conf")
		cmd.Dir, cmd.Stderr = t.TempDir(), &report
		must(t, os.WriteFile(filepath.Join(cmd.Dir, "nginx.conf"), []byte(c.text), 0o644))
		must(t, cmd.Start())
		for end := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
			if _, err := os.Stat(filepath.Join(cmd.Dir, "edge.hcl")); err == nil {
				break
			} else if time.Now().After(end) {
				t.Fatal(err)
			}
		}
		if c.want == "was interrupted" {
			must(t, cmd.Process.Signal(os.Interrupt))
		}
		cmd.Wait()
		if got := report.String(); cmd.ProcessState.ExitCode() != 1 || !strings.Contains(got, " to decide") || !strings.Contains(got, c.want) {
			t.Errorf("%v, want exit code 1, the report and %q:\n%s", cmd.ProcessState, c.want, got)
		}
	}
}

// The idioms of applications' manuals need no decision, and the comparison invents no difference.
// It does find a forwarding header and a log that differ.
func TestVerifyJudgesIdiomsHeadersAndLogs(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	t.Parallel()
	const listen = "listen web\nmode http\nbind :80\nserver a 127.0.0.1:9001\nlog /dev/log local0\n"
	for _, c := range []struct{ text, differs string }{
		{`log_format own '$msec $status $http_x_team "$request"';
		server { listen 443 ssl default_server; ssl_reject_handshake on; }
		server {
			listen 443 ssl;
			server_name tools.test;
			ssl_certificate /nowhere/tools.pem;
			ssl_certificate_key /nowhere/tools.pem;
			access_log /var/log/tools.log own;
			location /git/ { rewrite ^ $request_uri; rewrite ^/git(/.*) $1 break; proxy_pass http://127.0.0.1:9001$uri; }
			location /sync { rewrite ^/sync(.*)$ $1 break; proxy_pass http://127.0.0.1:9001; }
			location / { return 404; }
		}
		server {
			listen 80;
			root /srv/ci;
			location ~ "^/v/[0-9]{4}\/(.*)$" { rewrite "^/v/[0-9]{4}\/(.*)" /$1 last; }
			location /uploads { if (!-f $request_filename) { rewrite (.*) /$1 last; break; } }
			location / { proxy_pass http://127.0.0.1:9002; }
		}`, ""},
		{listen + "option httplog\ncapture request header Referer len 4\nhttp-request add-header X-Forwarded-Proto https\n", ""},
		{listen + "http-request set-header X-Forwarded-Proto %[req.ver]\n", "X-Forwarded-Proto=1.1"},
		{listen + "option httplog\nhttp-request set-log-level silent if { path /quiet }\n", "a line of the log /dev/log"},
	} {
		cmd := exec.Command(testbinary.Path(t), "import", "--verify", "original")
		cmd.Dir = t.TempDir()
		must(t, os.WriteFile(filepath.Join(cmd.Dir, "original"), []byte(c.text), 0o644))
		if out, err := cmd.CombinedOutput(); (err == nil) != (c.differs == "") || !strings.Contains(string(out), c.differs) {
			t.Errorf("%v, want the difference %q:\n%s", err, c.differs, out)
		}
	}
}

// An index, a fallback and a named location send their own headers, on each of several servers, and
// the comparison would see it if they did not.
func TestVerifyComparesTheHeadersOfFilesAndFallbacks(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	t.Parallel()
	const files = `server {
			listen 80;
			server_name app.test;
			root /srv/app;
			add_header X-Frame-Options DENY;
			location / { try_files $uri $uri/ /index.html; }
			location = /index.html { add_header Cache-Control no-store; }
			location /assets/ { expires 1h; try_files $uri @app; }
			location @app {
				proxy_pass http://127.0.0.1:9001;
				proxy_set_header Authorization $http_authorization;
				add_header Link </a.css>;
			}
		}
		server { listen 80; server_name *.test; root /srv/plain; location /docs/ { } }
		server {
			listen 80 default_server;
			root /srv/docs;
			expires 1d;
			location ^~ /raw/ { }
			location ~ \.html$ { expires -1; }
		}`
	const headers = `defaults
			mode http
		frontend web
			bind :80
			monitor-uri /up
			http-request redirect location /new if { path /old }
			http-response set-header Cache-Control private unless { res.hdr(Cache-Control) -m found }
			http-response add-header Vary Origin
			use_backend assets if { hdr_dom(host) -i a.example b.example }
			default_backend app
		backend assets
			http-response set-header Cache-Control public
			server a 127.0.0.1:9001
		backend app
			server a 127.0.0.1:9002`
	for text, differs := range map[string]string{
		files: "", headers: "",
		"server { listen 80; root /srv; add_header Cache-Control $nginx_version; }": "Cache-Control=",
	} {
		cmd := exec.Command(testbinary.Path(t), "import", "--verify", "original")
		cmd.Dir = t.TempDir()
		must(t, os.WriteFile(filepath.Join(cmd.Dir, "original"), []byte(text), 0o644))
		out, err := cmd.CombinedOutput()
		if (err == nil) != (differs == "") || !strings.Contains(string(out), differs) || !strings.HasPrefix(string(out), "verify: sending ") {
			t.Errorf("%v, want progress and the difference %q:\n%s", err, differs, out)
		}
		if text == headers && !strings.Contains(string(out), "of failing servers: 0 differences") {
			t.Errorf("want the result of the drills in\n%s", out)
		}
	}
}

// The comparison finds a response that is no longer compressed, and invents no such difference.
func TestVerifyComparesCompression(t *testing.T) {
	if enterErr != nil {
		t.Skipf("no lab on this machine: %v", enterErr)
	}
	t.Parallel()
	const listen, agrees = "listen web\nmode http\nserver a 127.0.0.1:9001\ncompression algo gzip\n", " 0 opened, 0 with other differences"
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"nginx": {"server { listen 80; root /srv/site; gzip on; gzip_min_length 20; gzip_types application/javascript image/x-icon;\n" +
			"location /app/ { proxy_pass http://127.0.0.1:9001; } location /docs/ { gzip_types text/javascript; } }", []string{agrees}},
		"only the beginning of a type": {listen + "bind :80\ncompression type text/css application/java\n", []string{"/large.js ", "Content-Encoding=gzip"}},
		"SNI and an experimental rule": {"global\nexpose-experimental-directives\n" + listen + "bind :443 ssl crt /nowhere.pem\n" +
			"use-server a if { ssl_fc_sni a.test }\nhttp-request normalize-uri fragment-strip\n",
			[]string{"omitted original:8: HTTP/2 connections", "requests to haproxy and skein"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command(testbinary.Path(t), "import", "--verify", "original")
			cmd.Dir = t.TempDir()
			must(t, os.WriteFile(filepath.Join(cmd.Dir, "original"), []byte(c.text), 0o644))
			out, err := cmd.CombinedOutput()
			for _, want := range c.want {
				if !strings.Contains(string(out), want) {
					t.Errorf("%v, want %q:\n%s", err, want, out)
				}
			}
		})
	}
}
