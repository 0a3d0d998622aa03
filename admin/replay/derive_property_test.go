package replay

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/h1"
	"github.com/skeinlb/skein/internal/testkit/need"
)

// generator makes configurations and requests from the same few words.
type generator struct {
	*rand.Rand
	routes int
}

func (g *generator) pick(from ...string) string { return from[g.IntN(len(from))] }

func (g *generator) condition(depth int) string {
	switch n := g.IntN(24); {
	case n < 8 && depth < 2:
		return "(" + g.condition(depth+1) + g.pick(" && ", " || ") + g.condition(depth+1) + ")"
	case n < 12 && depth < 2:
		return "!(" + g.condition(depth+1) + ")"
	case n == 23:
		return g.pick(`matches(path, "[.]php$")`, `matches(header["x-role"], "^ad")`, `starts_with(lower(path), "/a")`, `starts_with(uri, "/b?do")`)
	}
	return g.pick(`in_list(client, "office")`, `in_cidr(client, ["198.51.100.128/25", "10.0.0.0/8"])`, `client == "10.1.1.1"`, `method == "POST"`,
		`header["x-role"] == "admin"`, `starts_with(header["x-role"], "a")`, `present(cookie["s"])`, `one_of(query["do"], ["edit", "view"])`,
		`starts_with(path, "/a")`, `path == "/b/c"`)
}

func (g *generator) route(actions ...string) string {
	g.routes++
	matchers := []string{
		g.pick("", `path = "/a/*"`, `path = "/a/b"`, `path = ["/b/*", "/"]`, `path = "/a/b/*"`),
		g.pick("", "", "", `method = ["GET", "PUT"]`, `cookie = { s = "1" }`), g.pick("", "when = "+g.condition(0)),
	}
	if strings.Join(matchers, "") == "" {
		matchers = []string{`path = "/c"`}
	}
	actions = append(actions, `backend = "app"`, `backend = "app"; auth = "staff"`, `respond { status = 403 }`, `drop = "reset"`, `redirect = "https://example.com/"`)
	return fmt.Sprintf(`route "r%d" {; %s; %s; }`, g.routes, strings.Join(matchers, ";"), g.pick(actions...))
}

// lines returns a configuration in which each line can take the place of that of another one.
func (g *generator) lines() []string {
	all := []string{`frontend "sites" {; bind = "0.0.0.0"; http = 80`, g.pick("", "", `trusted = "cdn"`), g.pick("", "", "", `deny = "cdn"`), g.pick("", g.route()), "}"}
	for _, host := range []string{"a.org", "*.org"} {
		all = append(all, fmt.Sprintf(`site "http://%s" {; backend = "app"`, host), g.pick("", `auth = "staff"`),
			g.pick("", "", `allow = "office"`, `allow = ["10.0.0.0/8", "198.51.100.0/25"]`, `deny = "10.1.0.0/16"`))
		for range 3 {
			all = append(all, g.pick("", g.route(), g.route(`auth = "none"`, `allow = "office"`)))
		}
		all = append(all, "}")
	}
	return all
}

func (g *generator) request() document.EffectExample {
	client := func() string {
		return fmt.Sprint(g.pick("198.51.100.", "10.1.1.", "10.7.0.", "192.0.2.", "8.8.8."), g.pick("1", "77", "200"))
	}
	path := g.pick("", "/a", "/a", "/b", "/c", "/A", "/ab", "/%61") + g.pick("/", "/b", "/c", "/b/", "/b/z", "/x.php", "//b", "")
	headers := []string{g.pick("", "x-role: "+g.pick("admin", "adm", "a1", "guest")), g.pick("", "cookie: s="+g.pick("1", "2")), g.pick("", "x-forwarded-for: "+client())}
	return document.EffectExample{
		Method: g.pick("GET", "GET", "POST", "PUT", "HEAD", "DELETE"), Client: client(), Headers: slices.DeleteFunc(headers, func(h string) bool { return h == "" }),
		URL: "http://" + g.pick("a.org", "b.org") + path + g.pick("", "?do=edit", "?do=x"),
	}
}

// access is what the code that serves makes of a request. It shares nothing with Derive.
type access struct{ forbidden, login, server bool }

func accessOf(t *testing.T, p *plan.Plan, x document.EffectExample) (a access) {
	u, _ := url.Parse(x.URL)
	head := strings.Join(append([]string{x.Method + " " + u.RequestURI() + " HTTP/1.1", "Host: " + u.Host}, x.Headers...), "\r\n")
	var q h1.Request
	if err := q.Parse([]byte(head+"\r\n\r\n"), h1.Limits{}); err != h1.OK {
		t.Fatalf("%v is no request", x)
	}
	f, peer := p.Frontends[0], netip.MustParseAddr(x.Client)
	if f.Denies(peer) {
		return access{forbidden: true}
	}
	var v admission.Verdict
	admission.Decide(f, &admission.Connection{Peer: peer, Port: 80}, &q, &v)
	for range v.Logins {
		a.login = true
	}
	a.forbidden, a.server = v.Status == 403 || v.Reason == admission.Dropped, v.Backend != nil
	return a
}

// Where random requests find an opening, Derive has reported one for that site, or has said that it
// is unknown. Each of its examples is real.
func TestNoOpeningGoesUnreported(t *testing.T) {
	need.FullRun(t)
	pairs := 100
	if os.Getenv("SKEIN_TEST_LONG") != "" {
		pairs = 2000
	}
	var opened, onlyUnknown, unknown, examples int
	for seed := range pairs {
		g := &generator{Rand: rand.New(rand.NewPCG(uint64(seed), 7))}
		old, other := g.lines(), g.lines()
		next := slices.Clone(old)
		for n := 1 + g.IntN(3); n > 0 || slices.Equal(old, next); n-- {
			i := g.IntN(len(next))
			next[i] = other[i]
		}
		before, after := revision(t, strings.Join(old, ";")), revision(t, strings.Join(next, ";"))
		found, err := Derive(before, after)
		if err != nil {
			t.Fatal(err)
		}
		from, _ := before.Compile(before.Config)
		to, _ := after.Compile(after.Config)
		fail := func(what string, x document.EffectExample) {
			t.Fatalf("seed %d: %s: %v\n%v\n%s\n\n%s", seed, what, x, found, strings.Join(old, "\n"), strings.Join(next, "\n"))
		}
		for _, f := range found {
			if f.Example == nil {
				continue
			}
			examples++
			was, is := accessOf(t, from, *f.Example), accessOf(t, to, *f.Example)
			if !map[document.EffectKind]bool{
				document.EffectOpened: !was.server && is.server, document.EffectAdmitted: !was.server && !is.forbidden,
				document.EffectLoginLost: was.login && !is.login && is.server, document.EffectClosed: !was.forbidden && (!is.server || is.login && !was.login),
			}[f.Kind] {
				fail(f.Name+" is not real", *f.Example)
			}
		}
		reported := func(site string, kinds ...document.EffectKind) bool {
			return slices.ContainsFunc(found, func(f document.EffectFinding) bool {
				return slices.Contains(kinds, f.Kind) && (site == "" || strings.Contains(f.Name, ":sites") || strings.Contains(f.Name, ":a.org") == (site == "a"))
			})
		}
		opens, missed := 0, 0
		for range 1000 {
			x := g.request()
			if was, is := accessOf(t, from, x), accessOf(t, to, x); !is.server || !was.forbidden && (!was.login || is.login) {
				continue
			}
			opens = 1
			if site := x.URL[len("http://"):][:1]; !reported(site, document.EffectOpened, document.EffectLoginLost, document.EffectAdmitted) {
				missed = 1
				if !reported(site, document.EffectUnknown) {
					fail("an opening is not reported", x)
				}
			}
		}
		opened, onlyUnknown = opened+opens, onlyUnknown+missed
		if reported("", document.EffectUnknown) {
			unknown++
		}
	}
	t.Logf("%d pairs, %d real examples; %d pairs have an opening, for %d of them only unknown; %d have an unknown", pairs, examples, opened, onlyUnknown, unknown)
	if opened < pairs/5 || onlyUnknown > pairs/50 || unknown > pairs/3 {
		t.Error("there are too few openings, or too much is unknown")
	}
}
