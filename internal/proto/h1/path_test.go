package h1

import (
	"net/url"
	"path"
	"strings"
	"testing"
)

func TestPlainPath(t *testing.T) {
	for in, want := range map[string]string{
		"/": "/", "/a/b": "/a/b", "/a/": "/a/", "*": "*", "": "",
		"//admin/": "/admin/", "/%61dmin/": "/admin/", "/x/../admin/": "/admin/", "/./admin/": "/admin/", "/x/%2e%2e/admin/": "/admin/",
		"/admin%2F": "/admin/", "/admin%2fx": "/admin/x", `/x\..\admin`: "/admin", "/x/%5c../a": "/a",
		"/../../a": "/a", "/a/..": "/", "/a/b/..": "/a/", "/a/.": "/a/", "/a//": "/a/", "/..a/.b/c.": "/..a/.b/c.", "/a/...": "/a/...",
		"/%c3%bc": "/%C3%BC", "/a%20b": "/a%20b", "/%2561": "/%2561", "/100%": "/100%", "/a%3Fb": "/a%3Fb", "/%7euser": "/~user",
	} {
		if got := string(PlainPath([]byte(in), nil)); got != want {
			t.Errorf("%s: %s, want %s", in, got, want)
		}
	}
}

// A plain path is plain, and means what the standard library's cleaning says.
func FuzzPlainPath(f *testing.F) {
	for _, s := range []string{"/x/%2e%2e//a", "/a/./b/../c/", "/%5c..%2f"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if !strings.HasPrefix(s, "/") || !all([]byte(s), isPath) {
			return
		}
		got := string(PlainPath([]byte(s), nil))
		if again := string(PlainPath([]byte(got), nil)); again != got {
			t.Fatalf("%q becomes %q, then %q", s, got, again)
		}
		decoded, err := url.PathUnescape(s)
		if err != nil {
			return
		}
		back, err := url.PathUnescape(got)
		want := path.Clean(strings.ReplaceAll(decoded, `\`, "/"))
		if err != nil || path.Clean(back) != want || strings.Contains(got, "//") {
			t.Fatalf("%q becomes %q, which is %q (%v); want %q", s, got, back, err, want)
		}
	})
}
