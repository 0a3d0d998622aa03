package healthcheck

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/config"
)

func TestServersOnUnixSocketsAreProbed(t *testing.T) {
	dir := t.TempDir()
	at := filepath.Join(dir, "app.sock")
	l, err := net.Listen("unix", at)
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) { io.WriteString(w, q.Host) })}
	defer s.Close()
	go s.Serve(l)
	left, err := net.Listen("unix", filepath.Join(dir, "left.sock"))
	if err != nil {
		t.Fatal(err)
	}
	left.(*net.UnixListener).SetUnlinkOnClose(false)
	left.Close()

	for _, c := range []struct{ name, check, at, want string }{
		{"http", "check \"http\" {\n expect { body = \"localhost\" }\n }", at, "HTTP 200"},
		{"tcp", `check "tcp" {}`, at, "connected"},
		{"missing", `check "http" {}`, filepath.Join(dir, "missing.sock"), "the socket does not exist"},
		{"left behind", `check "tcp" {}`, filepath.Join(dir, "left.sock"), "connection refused"},
	} {
		conf, diags := config.Parse("test.hcl", fmt.Appendf(nil, "backend \"b\" {\n %s\n server \"s\" { address = \"unix:%s\" }\n}\n", c.check, c.at))
		if conf == nil {
			t.Fatal(diags)
		}
		if said, _ := ask(t, Targets(conf)[0]); said != c.want {
			t.Errorf("%s: %q, want %q", c.name, said, c.want)
		}
	}
}

// A socket without permission is one that traffic cannot reach, either: it must not count as trouble of the probe's own, which says nothing.
func TestASocketWithoutPermissionIsDown(t *testing.T) {
	dir, err := os.MkdirTemp("", "skein") // everybody may look into it
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	at := filepath.Join(dir, "app.sock")
	l, err := net.Listen("unix", at)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := os.Chmod(at, 0); err != nil {
		t.Fatal(err)
	}
	m := (&Checker{newProbe: newProbe}).newMember(Target{Socket: at})
	asked := make(chan result)
	go func() {
		if os.Getuid() == 0 { // root may connect to every socket, as long as it looks at files as root
			runtime.LockOSThread() // for good: the thread ends with the goroutine
			_, _ = unix.SetfsgidRetGid(65534)
			_, _ = unix.SetfsuidRetUid(65534)
		}
		asked <- m.askInTime(context.Background())
	}()
	if r := <-asked; r.good || r.void || !strings.HasPrefix(r.why, "permission denied: the socket belongs to ") || !strings.HasSuffix(r.why, ", mode 0000") {
		t.Errorf("%+v", r)
	}
}

func TestAMissingSocketCountsAsARefusal(t *testing.T) {
	m := New(slog.Default()).newMember(Target{Socket: filepath.Join(t.TempDir(), "s"), Check: check})
	if r := m.ask(t.Context()); !r.refused {
		t.Errorf("got %+v", r)
	}
}
