package plan

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/internal/proto/h1"
)

// routesWith compiles one route for each condition.
func routesWith(tb testing.TB, conditions []string) *Frontend {
	var text strings.Builder
	text.WriteString("frontend \"f\" {\n bind = \"127.0.0.1\"\n http = 8080\n")
	for i, c := range conditions {
		fmt.Fprintf(&text, "route \"r%d\" {\n when = %s\n respond { status = 204 }\n}\n", i, c)
	}
	return compile(tb, text.String()+"}\n", nil).Frontends[0]
}

// Random conditions over a small alphabet: the index must find every route whose tests pass.
func TestLiteralsLoseNoRoute(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	word := func(from ...string) (s string) {
		for range 1 + r.IntN(4) {
			s += pick(r, from)
		}
		return s
	}
	var condition func(depth int) string
	condition = func(depth int) string {
		operand := pick(r, []string{"path", "lower(path)", "uri", "host", `header["x"]`, `cookie["c"]`, `query["q"]`})
		switch n := r.IntN(10); {
		case n < 2 && depth < 2:
			return "(" + condition(depth+1) + pick(r, []string{" && ", " || "}) + condition(depth+1) + ")"
		case n == 2 && depth < 2:
			return "!(" + condition(depth+1) + ")"
		case n == 3:
			return fmt.Sprintf("starts_with(path, %q)", "/"+word("a", "b", "%61", "K"))
		}
		return fmt.Sprintf("matches(%s, %q)", operand, pick(r, []string{"", "(?i)", "^"})+
			word("a", "b", "ab", "B", "k", "/", "a?", "b*", "(ab)+", "(a|bb)", "(ba|)", "[ab]", ".", "(aB){0,2}", "(ba){1,2}"))
	}
	found := 0
	for range 40 {
		conditions := make([]string, 80)
		for i := range conditions {
			conditions[i] = condition(0)
		}
		f := routesWith(t, conditions)
		for range 50 {
			text := func() string { return word("a", "b", "A", "B", "ab", "k", "\u212a", "baab") }
			q := request(t, fmt.Sprintf("GET %s /%s?q=%s", word("a", "b"), word("a", "ba", "B/", "%62", "%E2%84%AA"), word("a", "%62")))
			q.Fields = append(q.Fields, h1.Field{Name: []byte("X"), Value: []byte(text())}, h1.Field{Name: []byte("Cookie"), Value: []byte("c=" + text())})
			var s Scratch
			f.Route(q, netip.Addr{}, &s)
			f.index.find(&s, s.path)
			var tried []int32
			for i := s.next(); i >= 0; i = s.next() {
				tried = append(tried, i)
			}
			for i := range f.routes {
				if slices.ContainsFunc(f.routes[i].tests, func(passes test) bool { return !passes(&s) }) {
					continue
				}
				if found++; !slices.Contains(tried, int32(i)) {
					t.Fatalf("%s holds for %s %s %q %q, and was not tried", conditions[i], s.host, s.path, q.Header("x"), q.Cookie("c"))
				}
			}
		}
	}
	if found == 0 {
		t.Error("no condition ever held")
	}
}

func thousandExpressions(tb testing.TB) *Frontend {
	conditions := make([]string, 1000)
	for i := range conditions {
		conditions[i] = fmt.Sprintf(`matches(path, "^/a/long/common/prefix/v[0-9]+/item%d/[a-z]+$")`, i)
	}
	return routesWith(tb, conditions)
}

func TestOneOfAThousandExpressionsIsTried(t *testing.T) {
	f, s := thousandExpressions(t), new(Scratch)
	q := request(t, "GET a /a/long/common/prefix/v2/item999/x")
	if got := f.Route(q, netip.Addr{}, s).Name; got != "r999" {
		t.Fatalf("route %s, want r999", got)
	}
	f.index.find(s, s.path)
	if first, second := s.next(), s.next(); first != 999 || second != -1 {
		t.Errorf("routes %d and %d are tried, want 999 alone", first, second)
	}
}

func BenchmarkRouteByExpression(b *testing.B) {
	f, s := thousandExpressions(b), new(Scratch)
	q := request(b, "GET a /a/long/common/prefix/v2/item999/x")
	b.ReportAllocs()
	for b.Loop() {
		f.Route(q, netip.Addr{}, s)
	}
}
