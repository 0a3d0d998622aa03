package draft

import (
	"regexp"
	"slices"
)

// This file removes repetitions among the routes of an original without virtual hosts.

// maxJoined is the length up to which a joined condition is easier to read than two routes.
const maxJoined = 110

// joinRoutes makes one route of neighbours that send different paths to the same backend.
func joinRoutes(routes []route) (joined []route) {
	for _, r := range routes {
		if n := len(joined) - 1; n >= 0 && joined[n].canJoin(r) {
			joined[n].when, joined[n].name = Or(joined[n].when, r.when), r.do.(To).Backend
			continue
		}
		joined = append(joined, r)
	}
	return joined
}

func (r route) canJoin(next route) bool {
	return r.forwardsPaths() && next.forwardsPaths() && next.above == nil &&
		r.effect() == next.effect() && len(Or(r.when, next.when).String()) <= maxJoined
}

// forwardsPaths reports whether r only chooses a backend by the path, and perhaps changes headers.
func (r route) forwardsPaths() bool {
	_, forwards := r.do.(To)
	r.change.Request, r.change.Response = Headers{}, Headers{}
	asksMore := func(c Cond) bool { return c.test.left != "path" }
	return forwards && r.change.empty() && !slices.ContainsFunc(r.when.Alternatives(), asksMore)
}

func (r route) effect() string { return route{do: r.do, change: r.change}.block(false).Text() }

// dropImplied deletes the condition of a route if an expression in it matches the route's only
// host anyway. pfSense adds such a condition to each rule, with the names of the certificates.
func dropImplied(b *Block) {
	if len(b.hosts) != 1 || b.hosts[0] != Name(b.hosts[0]) || b.closed {
		return
	}
	matches := func(expression string) bool {
		ok, _ := regexp.MatchString(expression, b.hosts[0]) // An invalid one implies nothing.
		return ok
	}
	_, rest := b.route.when.pick("host")
	for _, c := range rest.Alternatives() {
		if c.test.left == "host" && c.test.how == "matches" && slices.ContainsFunc(c.test.values, matches) {
			b.remove("when")
		}
	}
}

// repeatsRoutes reports whether f has several routes, and another frontend from the same section of
// the original has the same ones.
func repeatsRoutes(f *Block, frontends []*Block) bool {
	routes := func(b *Block) string { return (&Block{Items: b.itemsOf("route", "backend")}).Text() }
	return len(routeBlocks(f.Items)) > 1 && slices.ContainsFunc(frontends, func(o *Block) bool {
		return o != f && o.Place == f.Place && routes(o) == routes(f)
	})
}
