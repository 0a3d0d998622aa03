package plan

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/skeinlb/skein/config"
)

// drawnCondition is a condition in the language, and what it means for a path as it is spelled.
type drawnCondition struct {
	text  string
	holds func(path string) bool
}

func (c drawnCondition) negated() drawnCondition {
	return drawnCondition{"!" + c.text, func(path string) bool { return !c.holds(path) }}
}

func (c drawnCondition) and(o drawnCondition) drawnCondition {
	return drawnCondition{c.text + " && " + o.text, func(path string) bool { return c.holds(path) && o.holds(path) }}
}

// spellings returns text in every letter case.
func spellings(text string) []string {
	all := []string{""}
	for _, c := range strings.Split(text, "") {
		var longer []string
		for _, head := range all {
			for _, form := range slices.Compact([]string{strings.ToLower(c), strings.ToUpper(c)}) {
				longer = append(longer, head+form)
			}
		}
		all = longer
	}
	return all
}

func drawOne[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }

func drawDirectory(rng *rand.Rand, name string) drawnCondition {
	prefix := "/" + drawOne(rng, spellings(name)...) + "/"
	form := drawOne(rng, `starts_with(path, "%s")`, `matches(path, "^%s")`, `starts_with(uri, "%s")`)
	return drawnCondition{fmt.Sprintf(form, prefix), func(path string) bool { return strings.HasPrefix(path, prefix) }}
}

func drawEnding(rng *rand.Rand, name string) drawnCondition {
	ending := drawOne(rng, spellings(name)...)
	return drawnCondition{fmt.Sprintf(`matches(path, "[.]%s$")`, ending), func(path string) bool { return strings.HasSuffix(path, "."+ending) }}
}

// drawnRoute leads to the backend of its name, unless it is a guard.
type drawnRoute struct {
	drawnCondition
	name, guard string
}

// drawnSite has routes of which one takes every path, and rules that ask for a login.
type drawnSite struct {
	routes []drawnRoute
	rules  []drawnCondition
}

// drawSite draws some routes, and ends with those for a condition and for its negation. What
// follows these can take no path, whether it is a guard or the 503 for a missing route.
func drawSite(rng *rand.Rand) (s drawnSite, text string) {
	drawAny := func() drawnCondition {
		directory, ending := drawDirectory(rng, drawOne(rng, "ab", "cd")), drawEnding(rng, drawOne(rng, "jp", "cs"))
		return drawOne(rng, directory, directory, ending, directory.and(ending))
	}
	guards := []string{"respond { status = 403 }", "auth = \"staff\"\nbackend = \"rest\""}
	for i := range rng.IntN(3) {
		s.routes = append(s.routes, drawnRoute{drawAny(), fmt.Sprint("r", i), drawOne(rng, "", "", guards[0], guards[1])})
	}
	split := drawOne(rng, drawDirectory(rng, "cd"), drawEnding(rng, "jp"))
	halves := []drawnRoute{{split, "with", ""}, {split.negated(), "without", ""}}
	rng.Shuffle(2, func(i, j int) { halves[i], halves[j] = halves[j], halves[i] })
	s.routes = append(s.routes, halves...)
	backends := ""
	for _, r := range append(s.routes, drawnRoute{name: "rest"}) {
		backends += fmt.Sprintf("backend %q { servers = \"192.0.2.1:80\" }\n", r.name)
	}
	for _, r := range s.routes {
		action := r.guard
		if action == "" {
			action = fmt.Sprintf("backend = %q", r.name)
		}
		text += fmt.Sprintf("route %q {\nwhen = %s\n%s\n}\n", r.name, r.text, action)
	}
	if rest := drawOne(rng, "", guards[0], guards[1], "respond { status = 404 }"); rest != "" {
		text += "route \"rest\" {\n" + rest + "\n}\n"
	}
	for i := range rng.IntN(2) {
		s.rules = append(s.rules, drawAny())
		text += fmt.Sprintf("rule \"u%d\" {\nwhen = %s\nauth = \"staff\"\n}\n", i, s.rules[i].text)
	}
	const staff = "userlist \"staff\" { users = { ben = \"{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=\" } }\n"
	return s, "frontend \"f\" {\nbind = \"127.0.0.1\"\nhttp = 8080\n" + text + "}\n" + backends + staff
}

func (s drawnSite) routeOf(path string) drawnRoute {
	return s.routes[slices.IndexFunc(s.routes, func(r drawnRoute) bool { return r.holds(path) })]
}

// guards reports whether the condition of a guard holds for a path. An earlier route is an
// exception only for its own spelling, so it does not count.
func (s drawnSite) guards(path string) bool {
	return slices.ContainsFunc(s.routes, func(r drawnRoute) bool { return r.guard != "" && r.holds(path) }) ||
		slices.ContainsFunc(s.rules, func(c drawnCondition) bool { return c.holds(path) })
}

// Letter case only adds guards: a request that meets none in any spelling is served by the route
// of its own spelling. One that meets a rule in any spelling is not served without a login.
func TestAPathWithoutAGuardKeepsItsRouteInEveryCase(t *testing.T) {
	served, guarded := 0, 0
	for seed := range uint64(400) {
		rng := rand.New(rand.NewPCG(seed, 0))
		site, text := drawSite(rng)
		c, _ := config.Parse("test.hcl", []byte(text))
		if c == nil { // A drawn route can never match, or bypasses a guard.
			continue
		}
		p, err := Compile(c, nil)
		if err != nil {
			t.Fatal(err)
		}
		var s Scratch
		for range 40 {
			all := spellings("/" + drawOne(rng, "ab", "cd", "ef") + "/1." + drawOne(rng, "jp", "cs", "ht"))
			path := drawOne(rng, all...)
			f, q := p.Frontends[0], request(t, "GET a "+path)
			a := f.ApplyRules(f.Route(q, netip.Addr{}, &s), q, q.Path, netip.Addr{}, &s)
			open := a.forwards() && s.Guards.Login == Login{}
			hasRule := slices.ContainsFunc(site.rules, func(c drawnCondition) bool { return slices.ContainsFunc(all, c.holds) })
			switch want := site.routeOf(path); {
			case !slices.ContainsFunc(all, site.guards):
				served++
				if !open || a.Backend.Name != want.name {
					t.Fatalf("seed %d: %s is not served by the route %q\n%s", seed, path, want.name, text)
				}
			case hasRule || want.guard != "":
				guarded++
				if open {
					t.Fatalf("seed %d: %s passes its guard\n%s", seed, path, text)
				}
			}
		}
	}
	if served < 2000 || guarded < 500 {
		t.Errorf("%d paths were served and %d guarded: the test draws too few", served, guarded)
	}
}

func TestAnEndingInAnotherCaseDoesNotUndoAnExclusion(t *testing.T) {
	f := compile(t, `site ":8080" {
  route "static" {
    when    = matches(path, "[.]css$")
    servers = "192.0.2.1:80"
  }
  route "app" {
    when    = !starts_with(path, "/admin")
    servers = "192.0.2.2:80"
  }
}`, nil).Frontends[0]
	var s Scratch
	for path, want := range map[string]bool{"/ADMIN/5.CSS": false, "/ADMIN/5": false, "/SHOP/5.CSS": true} {
		q := request(t, "GET a "+path)
		if got := f.ApplyRules(f.Route(q, netip.Addr{}, &s), q, q.Path, netip.Addr{}, &s).forwards(); got != want {
			t.Errorf("%s reaches a server: %v, want %v", path, got, want)
		}
	}
}

func TestNoPathFallsBetweenAListOfPathsAndItsNegation(t *testing.T) {
	for paths, negation := range map[string]string{
		`"/login"`:            `path != "/login"`,
		`["/login", "/exit"]`: `!one_of(path, ["/login", "/exit"])`,
		`"/login/*"`:          `!starts_with(path, "/login/")`,
	} {
		route := func(name, match, server string) string {
			return fmt.Sprintf("route %q {\n%s\nservers = %q\n}\n", name, match, server)
		}
		routes := route("with", "path = "+paths, "192.0.2.1:80") + route("without", "when = "+negation, "192.0.2.2:80")
		f := compile(t, "site \":8080\" {\n"+routes+"}\n", nil).Frontends[0]
		var s Scratch
		for _, path := range []string{"/Login", "/Login/a"} {
			if q := request(t, "GET a "+path); !f.ApplyRules(f.Route(q, netip.Addr{}, &s), q, q.Path, netip.Addr{}, &s).forwards() {
				t.Errorf("%s beside %s: %s reaches no server", paths, negation, path)
			}
		}
	}
}
