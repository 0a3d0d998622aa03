package engine_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/engine"
)

func TestAnswerThatIsPurgedOnItsWayIsNotStored(t *testing.T) {
	t.Parallel()
	post := func(r *rig, path string) {
		c := r.dial()
		ask(t, c, bufio.NewReader(c), "POST", "POST "+path+" HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n")
	}
	purge := func(r *rig, path string) { r.e.PurgeCache(engine.Purge{Path: path}) }
	for name, remove := range map[string]func(*rig, string){"POST": post, "purge": purge} {
		for path, want := range map[string]string{"/a": "2", "/other": "1"} {
			var version atomic.Int64
			removed := make(chan struct{})
			origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
				if q.Method == "GET" {
					w.Header().Set("Cache-Control", "max-age=600")
					fmt.Fprint(w, version.Add(1))
					<-removed
				}
			})
			r := start(t, engine.Options{}, func(port int) string { return caching(port, "", origin) })
			const get = "GET /a HTTP/1.1\r\nHost: x\r\n\r\n"
			c := r.dial()
			br := bufio.NewReader(c)
			io.WriteString(c, get)
			waitFor(t, "the request", func() bool { return version.Load() == 1 })
			remove(r, path)
			close(removed)
			answer(t, br, "GET")
			for range 2 {
				if _, got := ask(t, c, br, "GET", get); got != want {
					t.Errorf("%s of %s: got version %s, want %s", name, path, got, want)
				}
			}
		}
	}
}

func TestAPurgeFindsEverySpellingOfAPath(t *testing.T) {
	t.Parallel()
	server := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Cache-Control", "max-age=60") })
	r := start(t, engine.Options{}, func(port int) string { return caching(port, "", server) })
	for _, p := range []engine.Purge{{Path: "/café/a@2"}, {Prefix: "/caf%C3%A9/"}, {Host: "example.com"}} {
		for _, path := range []string{"/caf%C3%A9/a@2", "/caf%c3%a9/a%402?v=1"} {
			c := r.dial()
			in := bufio.NewReader(c)
			for range 2 { // The first response has been stored when the second arrives.
				ask(t, c, in, "GET", "GET "+path+" HTTP/1.1\r\nHost: example.com.:80\r\n\r\n")
			}
		}
		if n := r.e.PurgeCache(p); n != 2 {
			t.Errorf("%+v removes %d responses, want 2", p, n)
		}
	}
}
