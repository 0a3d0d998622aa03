package engine_test

import (
	"io"
	"net/http"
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
