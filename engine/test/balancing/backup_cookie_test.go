package balancing_test

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// A visitor meets the backup during a failure, and comes again when the first server is back.
func TestABackupKeepsOnlyAVisitorWithASession(t *testing.T) {
	for _, c := range []struct{ cookie, method, path, want string }{
		{"", "GET", "/", "first"},
		{"", "POST", "/refused", "first"},
		{"", "GET", "/login", "spare"},
		{"", "POST", "/basket", "spare"},
		{`cookie = "s2"`, "GET", "/", "spare"},
		{"cookie = false", "GET", "/login", "first"},
	} {
		t.Run(c.cookie+" "+c.method+" "+c.path, func(t *testing.T) {
			t.Parallel()
			spare := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
				switch q.URL.Path {
				case "/login":
					w.Header().Set("Set-Cookie", "session=1")
				case "/refused":
					w.WriteHeader(http.StatusMethodNotAllowed)
				}
				_, _ = io.WriteString(w, "spare")
			})
			first := kit.Named(t, "first")
			r := kit.Start(t, engine.Options{}, func(port int) string {
				return kit.InLines(fmt.Sprintf(`frontend "f" {; bind = "127.0.0.1"; http = %d; backend = "b"; }; `+
					`backend "b" {; sticky "cookie" {}; server "s1" { address = %q }; server "s2" {; address = %q; backup = true; %s; }; }`,
					port, first, spare, c.cookie))
			})
			visitor := r.StickyClient(1)
			r.Engine.SetUsable("b", "s1", false)
			visitor.Expect("/", "spare")
			p, err := visitor.Client.Do(&http.Request{Method: c.method, URL: visitor.URL(c.path), Header: http.Header{}})
			if err != nil {
				t.Fatal(err)
			}
			p.Body.Close()
			visitor.Expect("/", "spare")
			r.Engine.SetUsable("b", "s1", true)
			visitor.Expect("/", c.want)
		})
	}
}
