package plan

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// openedBy returns a function that reports whether a path passes without a password, on a site that
// needs one for everything but the paths that match expr.
func openedBy(t *testing.T, expr string) func(path string) bool {
	t.Helper()
	c, diags := config.Parse("test.hcl", fmt.Appendf(nil, `
frontend "f" {
  bind = ["127.0.0.1"]
  http = 8080
  auth = "staff"
  route "open" {
    when    = matches(path, %q)
    auth    = "none"
    backend = "b"
  }
  backend = "b"
}
userlist "staff" {
  users = { ben = "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=" }
}
backend "b" {
  server "s" { address = "127.0.0.1:1" }
}`, expr))
	if c == nil {
		t.Fatal(diags)
	}
	p, err := Compile(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	return func(path string) bool {
		var q h1.Request
		var s Scratch
		if e := q.Parse([]byte("GET "+path+" HTTP/1.1\r\nHost: a\r\n\r\n"), h1.Limits{}); e != h1.OK {
			t.Fatalf("%s: %s", path, e.Meaning())
		}
		return p.Frontends[0].Route(&q, netip.Addr{}, &s).forwards() && s.Guards.Login == Login{}
	}
}

func TestOnlyARouteThatNamesAScriptOpensIt(t *testing.T) {
	for _, c := range []struct {
		expr, path string
		open       bool
	}{
		{`^/phpmyadmin/.*[.](css|js|png)$`, "/phpmyadmin/a.css", true},
		{`^/phpmyadmin/.*[.](css|js|png)$`, "/phpmyadmin/index.php/x.css", false},
		{`^/apply/.*[.]css$`, "/apply/form.pl/x.css", false},
		{`^/[^/]*php[^/]*/.*[.]css$`, "/index.php/x.css", false},
		{`^/[^/]*php/.*[.]css$`, "/index.php/x.css", false},
		{`^/\w+[.]php\w*/.*[.]css$`, "/index.php/x.css", false},
		{`^/\w+[.][h-p]{3}/.*[.]css$`, "/index.php/x.css", false},
		{`^/index[.]php/share/|[.]css$`, "/admin.php/x.css", false},
		{`^/index[.]php/share/|[.]css$`, "/index.php/share/7", true},
		{`^/index.php/share/`, "/index.php/share/7", true},
		{`(?i)[.]PH[P]/share/`, "/a/index.php/share/7", true},
	} {
		if got := openedBy(t, c.expr)(c.path); got != c.open {
			t.Errorf("%s with the open route %s: passes = %v, want %v", c.path, c.expr, got, c.open)
		}
	}
}

// respelled returns an expression that matches the same paths as the concatenation of parts.
func respelled(rng *rand.Rand, parts []string) string {
	var b strings.Builder
	for _, part := range parts {
		if strings.ContainsAny(part, `^$*+[(\`) {
			b.WriteString(part)
			continue
		}
		for _, c := range part {
			forms := []string{`[%c]`, `\x%02x`, `(?:[%c]){1}`, `\Q%c\E`}
			fmt.Fprintf(&b, forms[rng.IntN(len(forms))], c)
		}
		b.WriteString([]string{"", "", "(?:php){0}", "(?P<pl>)", `(?:[^\x00-\x{10FFFF}]\.py)?`}[rng.IntN(5)])
	}
	return b.String()
}

func TestExpressionsThatMatchTheSamePathsOpenTheSame(t *testing.T) {
	segments := []string{"phpmyadmin", "tools", "index.php", "run.pl", "app.py", "share", "x.css"}
	opened, closed := 0, 0
	for seed := range uint64(150) {
		rng := rand.New(rand.NewPCG(seed, 0))
		pick := func(from ...string) string { return from[rng.IntN(len(from))] }
		parts := []string{pick("^", "")}
		for range 1 + rng.IntN(2) {
			parts = append(parts, "/", pick(pick(segments...), pick(segments...), "[^/]+", ".*"))
		}
		parts = append(parts, pick("/", `.*[.]css$`))
		plain := ""
		for _, part := range parts {
			if !strings.ContainsAny(part, "*[") {
				part = strings.ReplaceAll(part, ".", `\.`)
			}
			plain += part
		}
		other := respelled(rng, parts)
		first, second := openedBy(t, plain), openedBy(t, other)
		for range 200 {
			path := ""
			for range 2 + rng.IntN(3) {
				path += "/" + pick(segments...)
			}
			open := first(path)
			if second(path) != open {
				t.Fatalf("seed %d, %s: passes = %v with %s, but not so with %s", seed, path, open, plain, other)
			}
			if open {
				opened++
			} else {
				closed++
			}
		}
	}
	if opened < closed/50 {
		t.Errorf("%d paths passed and %d did not: the test tries too few of one kind", opened, closed)
	}
}
