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

func TestAPostPurgesTheLocationThatItsClientGets(t *testing.T) {
	t.Parallel()
	origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Cache-Control", "max-age=600")
		if q.Method == "POST" {
			w.Header().Set("Location", q.Header.Get("X-Send-To"))
			w.WriteHeader(201)
		}
	})
	r := start(t, engine.Options{}, func(port int) string {
		return inFrontend(routed(port, inLines(`path = "/api/*"; rewrite { strip = "/api" }`), "", origin), `cache { ignore_query = ["from"] }`)
	})
	for _, c := range []struct {
		post, location, page string
		stays                bool
	}{
		{"/new", "/", "/", false},
		{"/new", "/a#comment", "/a", false},
		{"/new", "/a?from=new", "/a", false},
		{"/new", "http://" + r.addr + "?p=1#comment", "/?p=1", false},
		{"/new", "http://" + origin.String() + "/a", "/a", false},
		{"/api/new", "/a", "/api/a", false},
		{"/new", "http://other.test/a", "/a", true},
		{"/new", "", "/", true},
	} {
		fetch(t, http.DefaultClient, r, "GET", c.page)
		fetch(t, http.DefaultClient, r, "POST", c.post, "X-Send-To", c.location)
		if _, said, _ := fetch(t, http.DefaultClient, r, "GET", c.page); (said == "hit") != c.stays {
			t.Errorf("%+v: %s", c, said)
		}
	}
}
