package engine_test

import (
	"io"
	"net/http"
	"net/http/fcgi"
	"sync/atomic"
	"testing"

	"github.com/skeinlb/skein/engine"
)

// The new response that is fetched in the background has no end. Nobody takes it once it is too long for the cache.
func TestRenewalEndsWhenItCannotBeStored(t *testing.T) {
	t.Parallel()
	var cut atomic.Bool
	origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Cache-Control", "max-age=0, stale-while-revalidate=60")
		w.Header().Set("ETag", `"1"`)
		io.WriteString(w, "hello")
		if q.Header.Get("If-None-Match") != "" {
			io.WriteString(w, pattern(100_000))
			<-q.Context().Done()
			cut.Store(true)
		}
	})
	r := start(t, engine.Options{}, func(port int) string {
		return inFrontend(httpFrontend(port, "", origin), "cache { max_object = 20000 }")
	})
	r.get("")
	r.get("")
	waitFor(t, "the end of the renewal", cut.Load)
}

func TestHEADRenewsAStaleResponse(t *testing.T) {
	t.Parallel()
	origin := serveHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Cache-Control", "max-age=0, stale-while-revalidate=60")
		io.WriteString(w, "hello")
	})
	r := start(t, engine.Options{}, func(port int) string { return caching(port, "", origin) })
	fetch(t, http.DefaultClient, r, "GET", "/")
	fetch(t, http.DefaultClient, r, "HEAD", "/")
	waitFor(t, "a new response in the cache", func() bool { return r.e.Stats().Cache.Stored == 2 })
}

const renewedAtOnce = "public, max-age=0, stale-while-revalidate=600"

func (r *rig) awaitStatus(status int) {
	waitFor(r.t, http.StatusText(status), func() bool {
		p, _ := r.get("")
		return p.StatusCode == status
	})
}

func TestARenewalThatFindsAFileBehindALoginRemovesTheResponse(t *testing.T) {
	t.Parallel()
	root := www(t, "")
	origin := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Cache-Control", renewedAtOnce) })
	r := start(t, engine.Options{}, func(port int) string {
		routes := `route "index" {; path = "/index.html"; auth = "staff"; backend = "site"; }; route "rest" { backend = "site" }; `
		return caching(port, inLines(routes), origin) + staff + triedFiles(root, `otherwise = "b"`)
	})
	r.awaitStatus(200)
	put(t, root, "index.html", nil)
	r.awaitStatus(401)
}

func TestAnErrorThatAPageReplacesRemovesTheStaleResponse(t *testing.T) {
	t.Parallel()
	var deleted atomic.Bool
	origin := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
		if deleted.Swap(true) {
			w.WriteHeader(404)
		}
		w.Header().Set("Cache-Control", renewedAtOnce)
	})
	r := start(t, engine.Options{}, func(port int) string {
		return caching(port, inLines(`page {; status = 404; servers = true; body = "x"; }; `), origin)
	})
	r.awaitStatus(404)
}

func TestARenewalRunsAScriptAsItsUser(t *testing.T) {
	t.Parallel()
	users := make(chan string, 2)
	php := fpm(t, `root = "/srv/none"`, func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Cache-Control", renewedAtOnce)
		users <- fcgi.ProcessEnv(q)["REMOTE_USER"]
	})
	r := start(t, engine.Options{}, func(port int) string {
		return inFrontend(routed(port, `auth = "staff"`, `backend = "php"`, dead(t)), "cache {}") + staff + php
	})
	for range 2 {
		fetch(t, http.DefaultClient, r, "GET", "/a.php", loggedIn...)
		waitFor(t, "the script", func() bool { return len(users) > 0 })
		if user := <-users; user != "ben" {
			t.Errorf("the user is %q", user)
		}
	}
}
