package content_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/skeinlb/skein/engine"
	"github.com/skeinlb/skein/engine/internal/kit"
)

// skein stores its own files for their validators. That must not include one for which a server
// has checked the client's key.
func TestTheCacheSharesNoFileThatAServerHasReleased(t *testing.T) {
	t.Parallel()
	server := kit.ServeHTTP(t, func(w http.ResponseWriter, q *http.Request) {
		if q.Header.Get("X-Api-Key") == "" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("X-Accel-Redirect", "/invoice.txt")
	})
	inside := kit.NamedRoute("inside", kit.InLines(`path = "/invoice.txt"; internal = true; backend = "files"; `))
	files := fmt.Sprintf("backend \"files\" {\nfiles { root = %q }\n}\n", kit.Tree(t, "invoice.txt"))
	r := kit.Start(t, engine.Options{}, func(port int) string { return kit.Caching(port, inside, server) + files })
	c := kit.PlainClient(t)
	if _, _, body := kit.Fetch(t, c, r, "GET", "/download", "X-Api-Key", "ann"); body != "invoice.txt" {
		t.Fatalf("Ann got %q", body)
	}
	if p, _, body := kit.Fetch(t, c, r, "GET", "/download", "Cache-Control", "max-stale"); p.StatusCode != http.StatusUnauthorized {
		t.Errorf("a stranger got %s %q", p.Status, body)
	}
}
