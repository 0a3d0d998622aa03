package engine_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/skeinlb/skein/engine"
)

// A route makes the server's URL of a header. The server cannot know that, so it names none in Vary.
func TestCacheTellsRewrittenRequestsApart(t *testing.T) {
	t.Parallel()
	for _, rewrite := range []string{`path = "/${header["tenant"]}${path}"`, `path = "${path}?t=${header["tenant"]}"`, `host = "${header["tenant"]}.test"`} {
		origin, asked := counted(t, func(w http.ResponseWriter, q *http.Request) {
			w.Header().Set("Cache-Control", "max-age=60")
			io.WriteString(w, q.Host+q.RequestURI)
		})
		r := start(t, engine.Options{}, func(port int) string {
			return caching(port, "route \"all\" {\n path = \"/*\"\n backend = \"b\"\n rewrite { "+rewrite+" }\n}\n", origin)
		})
		for _, tenant := range []string{"ann", "ben", "ann", "ben"} {
			if _, got := r.get("Tenant: " + tenant + "\r\n"); !strings.Contains(got, tenant) {
				t.Errorf("%s: %s got %q", rewrite, tenant, got)
			}
		}
		if n := asked.Load(); n != 2 {
			t.Errorf("%s: the server got %d requests, want 2", rewrite, n)
		}
	}
}
