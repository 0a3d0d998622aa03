package plan

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/proto/h1"
)

// A plan that assumes results compiles each comparison by itself. It must choose the same routes,
// also where an access rule holds for another reading of the request.
func TestExpressionsThatAreTestedTogetherDecideAsEachAlone(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	for range 300 {
		var terms []string
		for range 2 + random.IntN(3) {
			terms = append(terms, fmt.Sprintf("%smatches(%s, %q)", pick("", "", "!"), pick("path", "path", "uri", `header["k"]`), pick("^/a$", "^/a/$", "/$", "b", "^/c")))
		}
		when := strings.Join(terms, pick(" || ", " && "))
		together := compile(t, strings.ReplaceAll(`frontend "f" {;bind = "127.0.0.1";http = 80;servers = "192.0.2.1:80"
			route "r" {;when = `+when+`;respond { status = 403 };};}`, ";", "\n"), nil)
		alone, err := compilePlan(together.Config, nil, nil, func(*config.Cond) func(bool, bool) bool {
			return func(holds, _ bool) bool { return holds }
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"/a", "/a/", "/A", "/b", "/c/", "/d", "/d?%62"} {
			head := "GET " + path + " HTTP/1.1\r\nHost: x\r\nK: " + pick("x", "b", "x, /a") + "\r\n\r\n"
			refuses := func(p *Plan) bool {
				var q h1.Request
				q.Parse([]byte(head), h1.Limits{Head: 1000, Fields: 10})
				return p.Frontends[0].Route(&q, netip.IPv6Loopback(), new(Scratch)).Reply != nil
			}
			if refuses(together) != refuses(alone) {
				t.Fatalf("%s for %q: got %v", when, head, refuses(together))
			}
		}
	}
}

func TestTheExpressionsForOneValueBecomeOneTest(t *testing.T) {
	for _, op := range []config.CondOp{config.Or, config.And} {
		list := &config.Cond{Op: op}
		for i := range 10 {
			c := &config.Cond{Op: config.Matches, Left: config.Operand{Field: config.FieldHeader, Name: fmt.Sprint(i % 2)}, Regex: regexp.MustCompile(fmt.Sprint(i))}
			if op == config.And {
				c = &config.Cond{Op: config.Not, Args: []*config.Cond{c}}
			}
			list.Args = append(list.Args, c)
		}
		if tests, err := compileArguments(list, &Plan{}); len(tests) != 2 {
			t.Errorf("%s has %d tests: %v", list, len(tests), err)
		}
	}
}
