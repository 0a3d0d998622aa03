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

	"github.com/skeinlb/skein/internal/lab"
	"github.com/skeinlb/skein/internal/testbinary"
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
