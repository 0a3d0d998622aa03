package draft_test

import (
	"regexp"
	"testing"

	"github.com/skeinlb/skein/importer/draft"
)

// An expression that leaves words out means the same without look-around.
func TestExpressionsWithoutLookAround(t *testing.T) {
	for _, c := range []struct {
		from      string
		yes, none []string
	}{
		{`/\.(?!well-known).*`, []string{"/.git/config", "/.w", "/.", "/.well-know", "/.well-known/.git"}, []string{"/.well-known/acme", "/a.b"}},
		{`^/(?!api|apple\/|static)(.*)$`, []string{"/", "/ap", "/appl", "/apple", "/shop", "/stat"}, []string{"/api", "/api/x", "/apple/", "/static/a"}},
		{`^/a\.b$`, []string{"/a.b"}, []string{"/acb"}},
	} {
		out, ok := draft.Expression(c.from)
		if !ok {
			t.Errorf("%s: refused", c.from)
			continue
		}
		e := regexp.MustCompile(out)
		for _, s := range c.yes {
			if !e.MatchString(s) {
				t.Errorf("%s: %s does not match %q", c.from, out, s)
			}
		}
		for _, s := range c.none {
			if e.MatchString(s) {
				t.Errorf("%s: %s matches %q", c.from, out, s)
			}
		}
	}
	for _, from := range []string{`(?<=a)b`, `a(?!b+)c`, `(a)\1`} {
		if out, ok := draft.Expression(from); ok {
			t.Errorf("%s became %s", from, out)
		}
	}
}
