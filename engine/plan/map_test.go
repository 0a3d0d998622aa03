package plan

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

const mapped = `
map "m" {
	key     = %s
	%s
	entries = {
		%s
	}
}
frontend "f" {
	bind = ["127.0.0.1"]
	http = 80
	route "map" { backend = map("m") }
	route "rest" {
		respond { status = 404 }
	}
}
backend "a" {
	server "s" { address = "192.0.2.1:80" }
}
backend "b" {
	server "s" { address = "192.0.2.2:80" }
}
backend "c" {
	server "s" { address = "192.0.2.3:80" }
}
`

// led is the backend to which a plan leads a request; "rest" is the next route.
func led(t *testing.T, p *Plan, s *Scratch, host, path, fields string) string {
	t.Helper()
	q := new(h1.Request)
	if e := q.Parse([]byte("GET "+path+" HTTP/1.1\r\nHost: "+host+"\r\n"+fields+"\r\n"), h1.Limits{}); e != h1.OK || q.N == 0 {
		t.Fatalf("%s%s: %s", host, path, e.Meaning())
	}
	a := p.Frontends[0].Route(q, netip.MustParseAddr("192.0.2.9"), s)
	if a.Map == nil {
		return a.Name
	}
	return s.Mapped.Name
}

func TestTheLongestEntryOfAMapDecides(t *testing.T) {
	for _, tc := range []struct {
		key, more, entries string
		want               map[string]string // by host, path and fields
	}{
		{"host", "", `"a.example.com" = "a", "*.example.com" = "b", "*.deep.example.com" = "c", "Bücher.example" = "c", "[2001:db8::1]" = "a"`, map[string]string{
			"a.example.com /": "a", "A.Example.COM:80 /": "a", "x.example.com /": "b", "x.y.example.com /": "b", "x.deep.example.com /": "c", "deep.example.com /": "b",
			"example.com /": "rest", "example.org /": "rest", "xn--bcher-kva.example /": "c", "[2001:db8::1]:80 /": "a", "a.example.com. /": "a",
		}},
		{"path", `default = "c"`, `"/" = "a", "/api/*" = "a", "/api/v2/*" = "b", "/api/v2/old" = "c"`, map[string]string{
			"x /": "a", "x /api": "a", "x /api/": "a", "x /api/v1": "a", "x /apis": "c", "x /api/v2": "b", "x /api/v2/x/y?z=/api": "b", "x /api/v2/old": "c", "x /%61pi/v2/x": "b", "x /else": "c",
		}},
		{"path", "", `"/*" = "a"`, map[string]string{"x /": "a", "x /x": "a"}},
		{`header["x-tenant"]`, "", `"t1" = "a", "*.t" = "b"`, map[string]string{"x / X-Tenant: t1": "a", "x / X-Tenant: T1": "rest", "x / X-Tenant: a.t": "rest", "x / X-Tenant: *.t": "b", "x /": "rest"}},
		{`lower(cookie["shard"])`, "", `"One" = "a"`, map[string]string{"x / Cookie: shard=ONE": "a", "x / Cookie: shard=two": "rest"}},
		{`query["v"]`, "", `"ü" = "a"`, map[string]string{"x /?v=%C3%BC": "a", "x /?v=u": "rest"}},
	} {
		p := compile(t, fmt.Sprintf(mapped, tc.key, tc.more, strings.ReplaceAll(tc.entries, `", "`, "\"\n\"")), nil)
		s := &Scratch{}
		for request, want := range tc.want {
			host, rest, _ := strings.Cut(request, " ")
			path, fields, _ := strings.Cut(rest, " ")
			if fields != "" {
				fields += "\r\n"
			}
			if got := led(t, p, s, host, path, fields); got != want {
				t.Errorf("by %s: %s leads to %s, want %s", tc.key, request, got, want)
			}
		}
	}
}

func TestWhatWasSetOnAMapOutranksTheFile(t *testing.T) {
	text := fmt.Sprintf(mapped, "host", "", "\"a.example.com\" = \"a\"\n\"b.example.com\" = \"b\"\n\"*.example.com\" = \"c\"")
	p := compile(t, text, nil)
	p.SetMap("m", []config.MapEntry{{Key: "a.example.com", Backend: "b"}, {Key: "b.example.com"}, {Key: "*.new.example.com", Backend: "a"}, {Key: "x.org", Backend: "gone"}})
	s := &Scratch{}
	check := func(p *Plan, want map[string]string) {
		t.Helper()
		for host, want := range want {
			if got := led(t, p, s, host, "/", ""); got != want {
				t.Errorf("%s leads to %s, want %s", host, got, want)
			}
		}
	}
	set := map[string]string{"a.example.com": "b", "b.example.com": "c", "x.new.example.com": "a", "x.example.com": "c", "x.org": "rest"}
	check(p, set)
	next := compile(t, text, p) // which takes over what was set
	check(next, set)
	next.SetMap("m", nil)
	check(next, map[string]string{"a.example.com": "a", "b.example.com": "b", "x.new.example.com": "c"})
	if p.SetMap("n", nil) {
		t.Error("a map that there is not was set")
	}
}

// A route with a map costs no allocation, however many entries there are.
func TestAMapIsAskedWithoutAllocating(t *testing.T) {
	var entries strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&entries, "\"h%d.example.com\" = \"a\"\n", i)
	}
	p := compile(t, fmt.Sprintf(mapped, "host", "", entries.String()+"\"*.example.org\" = \"b\""), nil)
	s := &Scratch{}
	q := new(h1.Request)
	q.Parse([]byte("GET / HTTP/1.1\r\nHost: x.y.example.org\r\n\r\n"), h1.Limits{})
	client := netip.MustParseAddr("192.0.2.9")
	if n := testing.AllocsPerRun(100, func() { p.Frontends[0].Route(q, client, s) }); n != 0 || s.Mapped.Name != "b" {
		t.Errorf("%v allocations", n)
	}
}
