package admission_test

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/proto/h1"
	"github.com/skeinlb/skein/internal/testkit/race"
)

// siteWith compiles a site. In its lines, a semicolon and a blank end a line.
func siteWith(t testing.TB, top, lines string, assumer plan.Assumer) *plan.Frontend {
	t.Helper()
	text := top + `
		forward_auth "a" { url = "http://127.0.0.1:3/" }
		forward_auth "b" { url = "http://127.0.0.1:4/" }
		limit "slow" { rate = "1/s" }
		site "http://a.test" {; servers = "127.0.0.1:1"; ` + lines + "\n}"
	c, found := config.Parse("test.hcl", []byte(strings.ReplaceAll(text, "; ", "\n")))
	if c == nil {
		t.Fatal(found, text)
	}
	p, err := plan.CompileAssuming(c, assumer)
	if err != nil {
		t.Fatal(err)
	}
	return p.Frontends[0]
}

var stranger = &admission.Connection{Peer: netip.MustParseAddr("203.0.113.9"), Port: 80}

func head(request string) []byte { return []byte(request + " HTTP/1.1\r\nHost: a.test\r\n\r\n") }

// access is where a request goes, and what it has to pass.
type access struct {
	server  string // It is empty if the request is refused.
	demands []string
}

func accessOf(f *plan.Frontend, request string) (a access) {
	var q h1.Request
	var v admission.Verdict
	q.Parse(head(request), h1.Limits{})
	admission.Decide(f, stranger, &q, &v)
	if v.Backend == nil {
		return a
	}
	a.server = v.Backend.Name + string(q.Path)
	for m := range v.Logins {
		a.demands = append(a.demands, m.Name())
	}
	for _, l := range slices.Concat(v.Action.Limits, v.Guards.Limits) {
		a.demands = append(a.demands, l.Name)
	}
	slices.Sort(a.demands)
	return a
}

func (a access) asStrictAs(b access) bool {
	return a.server == "" || b.server != "" && !slices.ContainsFunc(b.demands, func(d string) bool { return !slices.Contains(a.demands, d) })
}

func TestARuleChangesNoServerAndOpensNothingInAnyOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	condition := func() string {
		return pick(`path = "/a/*"`, `path = "/a/b/*"`, `path = "/b"`, `path = "/b/"`, `path = "/s.php"`, `method = "GET"`, `query = { do = "x" }`,
			`when = matches(path, "[.]css$")`, `when = !starts_with(path, "/a")`, `when = query["do"] != "y"`)
	}
	refused, served := 0, 0
	for range 60 {
		routes := ""
		for i := range random.IntN(4) {
			routes += fmt.Sprintf(`route "r%d" {; %s; %s; }; `, i, condition(), pick(`servers = "127.0.0.1:2"`, `auth = "a"`, `auth = "none"`, `respond { status = 404 }`))
		}
		var rules []string // Beyond eight, an index selects them.
		for i := range 1 + random.IntN(12) {
			rules = append(rules, fmt.Sprintf(`rule "r%d" {; %s; %s; }; `, i, condition(), pick(`allow = "198.51.100.0/24"`, `allow = "203.0.113.0/24"`,
				`auth = "a"`, `auth = "b"`, `limit = "slow"`, `log = false`, `cache {}`, `response_headers { set = { A = "${path}" } }`)))
		}
		before, after := siteWith(t, "", routes+strings.Join(rules[1:], ""), nil), siteWith(t, "", routes+strings.Join(rules, ""), nil)
		alone := siteWith(t, "", rules[0], nil)
		random.Shuffle(len(rules), func(i, j int) { rules[i], rules[j] = rules[j], rules[i] })
		atTop := random.IntN(len(rules))
		shuffled := siteWith(t, strings.Join(rules[:atTop], ""), strings.Join(rules[atTop:], "")+routes, nil)
		for range 150 {
			// Some server takes each of these spellings for the plain request.
			path, query := pick("/a/x", "/a/b/x.css", "/b", "/c", "/s.php"), pick("do=x", "do=y")
			spelled := pick(path, "/"+path, "/c/.."+path, "/a/..%2f"+path[1:], path+";v", fmt.Sprintf("/%%%x%s", path[1], path[2:]), strings.Replace(path, ".php", ".php/x.css", 1))
			request := pick("GET ", "HEAD ", "get ") + spelled + "?" + pick("", "do=y&", "do=z&") + query
			was, is := accessOf(before, request), accessOf(after, request)
			if is.server == "" {
				refused++
			} else {
				served++
			}
			if is.server != "" && is.server != was.server || !is.asStrictAs(was) {
				t.Fatalf("%s: a further rule makes %v of %v\n%s%s", request, is, was, routes, rules)
			}
			if plain := accessOf(alone, "GET "+path+"?"+query); !is.asStrictAs(plain) {
				t.Fatalf("%s gets %v, and %s gets %v from one of the rules\n%s%s", request, is, path, plain, routes, rules)
			}
			if other := accessOf(shuffled, request); fmt.Sprint(other) != fmt.Sprint(is) {
				t.Fatalf("%s: another order makes %v of %v\n%s%s", request, other, is, routes, rules)
			}
		}
	}
	if min(refused, served) < 1000 {
		t.Errorf("%d requests were refused, and %d served", refused, served)
	}
}

func manyRules(n int) (text string) {
	for i := range n {
		text += fmt.Sprintf(`rule "r%d" {; when = starts_with(path, "/team%[1]d/"); auth = "a"; max_body = 10; }; `, i)
	}
	return text
}

func TestAThousandRulesCostFewTestsAndNoMemory(t *testing.T) {
	tests := 0
	f := siteWith(t, "", manyRules(1000), func(*config.Cond) func(bool, bool) bool {
		return func(holds, _ bool) bool {
			tests++
			return holds
		}
	})
	for request, want := range map[string]int{"GET /": 0, "GET /team999/a": 1} {
		var q h1.Request
		var v admission.Verdict
		text := head(request)
		allocations := testing.AllocsPerRun(10, func() {
			tests = 0
			q.Parse(text, h1.Limits{})
			admission.Decide(f, stranger, &q, &v)
		})
		if tests != want || len(v.Rules) != want || allocations > 0 && !race.Enabled {
			t.Errorf("%s: %d tests, %d rules and %v allocations, want %d rules", request, tests, len(v.Rules), allocations, want)
		}
	}
}

func TestTheInnerAndTheLaterValueWins(t *testing.T) {
	const top = `rule "all" { max_body = 100 }; `
	for _, c := range []struct {
		top, site, path string
		want            int64
	}{
		{top, "", "/", 100},
		{top + `frontend "sites" {; rule "all" { max_body = 150 }; }`, "", "/", 150},
		{top, "max_body = 200", "/", 200},
		{top, `rule "/a/*" { max_body = 300 }; max_body = 200`, "/a/b", 300},
		{top, `rule "/a/b" { max_body = 300 }; rule "/a/*" { max_body = 400 }`, "/a/b", 400},
		{top, `rule "/a/*" { max_body = 300 }`, "/a/..%2fb", 100},
		{top, `rule "/a/*" { max_body = 50 }`, "/a/..%2fb", 50},
		{top, `rule "/i.php/up/*" { max_body = 300 }`, "/i.php/up/a", 300},
		{top, `rule "css" {; when = matches(path, "css$"); max_body = 300; }`, "/i.php/a.css", 100},
	} {
		var q h1.Request
		var v admission.Verdict
		q.Parse(head("GET "+c.path), h1.Limits{})
		admission.Decide(siteWith(t, c.top, c.site, nil), stranger, &q, &v)
		if v.MaxBody != c.want {
			t.Errorf("%+v: got %d", c, v.MaxBody)
		}
	}
}

func BenchmarkDecide(b *testing.B) {
	for _, n := range []int{0, 1, 1000} {
		b.Run(fmt.Sprint(n, " rules"), func(b *testing.B) {
			f := siteWith(b, "", manyRules(n), nil)
			var q h1.Request
			var v admission.Verdict
			q.Parse(head("GET /team0/orders"), h1.Limits{})
			for b.Loop() {
				admission.Decide(f, stranger, &q, &v)
			}
		})
	}
}
