package engine_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/skeinlb/skein/engine"
)

// A file that has not changed for a month would be fresh for a day, if a server had sent it.
func TestCacheServesAReplacedFileAtOnce(t *testing.T) {
	t.Parallel()
	root := tree(t)
	r := start(t, engine.Options{}, func(port int) string {
		return fmt.Sprintf("frontend \"f\" {\nbind = \"127.0.0.1\"\nhttp = %d\nbackend = \"b\"\ncache {}\n}\n"+
			"backend \"b\" {\nfiles { root = %q }\n}\n", port, root)
	})
	for i, text := range []string{"old", "new"} {
		next, changed := filepath.Join(root, "next"), time.Now().AddDate(0, 0, i-30)
		for _, err := range []error{
			os.WriteFile(next, []byte(text), 0o644), os.Chtimes(next, changed, changed), os.Rename(next, filepath.Join(root, "index.html")),
		} {
			if err != nil {
				t.Fatal(err)
			}
		}
		for range 2 {
			if _, got := r.get(""); got != text {
				t.Errorf("got %q, want %q", got, text)
			}
		}
	}
}

// After a rollback, a client has a newer date than the file.
func TestCacheWantsTheExactDateOfAFile(t *testing.T) {
	t.Parallel()
	files := fmt.Sprintf("files { root = %q }", tree(t, "index.html"))
	r := start(t, engine.Options{}, func(port int) string { return inFrontend(httpFrontend(port, files), "cache {}") })
	r.get("")
	later := time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)
	if p, _ := r.get("If-Modified-Since: " + later + "\r\n"); p.StatusCode != 200 {
		t.Error(p.Status)
	}
}
