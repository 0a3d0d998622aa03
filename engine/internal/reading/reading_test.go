package reading

import (
	"slices"
	"strings"
	"testing"
)

func readingsOf(path string) (all []string, ok bool) {
	var p Paths
	ok = p.Find([]byte(path))
	for i := range p.Len() {
		all = append(all, string(p.At(i)))
	}
	slices.Sort(all)
	return all, ok
}

func TestReadingsOfAPath(t *testing.T) {
	for path, want := range map[string]string{
		"/a/b":        "/a/b",
		"/%c3%bc%20":  "/%C3%BC%20",
		"/100%":       "/100% /100%25",
		"/a//../b":    "/a/../b /a//../b /a/b /b",
		"/a/..%2fb":   "/a/..%2Fb /a/../b /b",
		"/a/..;x/b":   "/a/../b /a/..;x/b /b",
		"/x%2fy/../a": "/a /x%2Fy/../a /x/a /x/y/../a",
	} {
		if all, ok := readingsOf(path); !ok || strings.Join(all, " ") != want {
			t.Errorf("%s: got %v, want %s", path, all, want)
		}
	}
	if all, ok := readingsOf("/" + strings.Repeat("a", 30_000) + "/%61%2f%5c;x//%2e/."); ok {
		t.Errorf("a long path has %d readings, want it refused", len(all))
	}
}

// A path without traits skips the search, so it must have no second reading.
func FuzzAPathWithoutTraitsHasOneReading(f *testing.F) {
	for _, path := range []string{"a/.b/..c/...", "a/", "a/.", "a//", "%", "a/%zz", "a;", ".."} {
		f.Add(path)
	}
	f.Fuzz(func(t *testing.T, path string) {
		path = "/" + path
		if all, ok := readingsOf(path); ok && len(all) > 1 && TraitsOf([]byte(path)) == 0 {
			t.Errorf("%q has no traits, and the readings %q", path, all)
		}
	})
}
