package web

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

func get(method, path, tag string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, nil)
	if tag != "" {
		r.Header.Set("If-None-Match", tag)
	}
	w := httptest.NewRecorder()
	Handler().ServeHTTP(w, r)
	return w
}

var named = regexp.MustCompile(`(?:src|href|from )=?"(?:\./)?([a-z]+\.[a-z]+)"`)

// Whatever a file names is there, with its type, and is asked for again only when it has changed.
func TestThePageIsWhole(t *testing.T) {
	seen, next := map[string]bool{}, []string{""}
	for len(next) > 0 {
		path := "/" + next[0]
		next = next[1:]
		if seen[path] {
			continue
		}
		seen[path] = true
		w := get("GET", path, "")
		if w.Code != http.StatusOK || w.Header().Get("Content-Type") == "" || !strings.Contains(w.Header().Get("Content-Security-Policy"), "default-src 'none'") {
			t.Errorf("%s: %d with %v", path, w.Code, w.Header())
		}
		if again := get("GET", path, w.Header().Get("ETag")); again.Code != http.StatusNotModified || again.Body.Len() > 0 {
			t.Errorf("%s, asked again: %d with %d bytes", path, again.Code, again.Body.Len())
		}
		for _, m := range named.FindAllStringSubmatch(w.Body.String(), -1) {
			next = append(next, m[1])
		}
	}
	entries, err := assets.ReadDir("assets")
	if err != nil || len(seen) != len(entries) { // index.html is /
		t.Errorf("the page names %d files, and there are %d: %v", len(seen), len(entries), err)
	}
}

func TestOnlyThePageIsThere(t *testing.T) {
	for _, c := range []struct {
		method, path string
		want         int
	}{{"GET", "/nothing", 404}, {"GET", "/assets/app.js", 404}, {"GET", "/../web.go", 404}, {"POST", "/", 405}, {"HEAD", "/app.js", 200}} {
		if w := get(c.method, c.path, ""); w.Code != c.want || c.method == "HEAD" && w.Body.Len() > 0 {
			t.Errorf("%s %s: %d, want %d", c.method, c.path, w.Code, c.want)
		}
	}
}

// No markup is made of text anywhere, and no style or script stands in the page: the policy would stop them.
func TestNothingMakesMarkupOfText(t *testing.T) {
	entries, err := assets.ReadDir("assets")
	if err != nil {
		t.Fatal(err)
	}
	banned := regexp.MustCompile(`innerHTML|outerHTML|insertAdjacentHTML|document\.write|DOMParser|eval\(|new Function|srcdoc|javascript:|https?://[^w"]| style=|<script>| on[a-z]+="`)
	for _, e := range entries {
		b, err := assets.ReadFile("assets/" + e.Name())
		if err != nil {
			t.Fatal(err)
		}
		if m := banned.Find(b); m != nil {
			t.Errorf("%s has %q", e.Name(), m)
		}
	}
}
