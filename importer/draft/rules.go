package draft

import (
	"cmp"
	"slices"
	"strings"
)

// This file writes `rule` blocks. A rule applies on every route, and the original's only to what
// has come as far as its line. So each function first makes sure that this is the same.

// fewDoublings is how many changes of headers for certain paths stay in the routes. There they also
// apply to a path with several interpretations, as in the original.
const fewDoublings = 2

// liftRules returns the conditional changes of f that can be rules, and f without them.
func (d *Draft) liftRules(f *Frontend, backends map[string]*Backend) (rules []*Block, rest *Frontend) {
	if f.TCP || f.Sites != nil || d.withoutRules {
		return nil, f
	}
	use := usageOf(f, backends)
	var lifted, byPath []int
	var ends []Rule
	for i, r := range f.Rules {
		c, changes := r.Do.(Change)
		switch {
		case !changes:
			ends = append(ends, r)
		case !use.isIndependent(r, c) || slices.ContainsFunc(ends, func(end Rule) bool { return escapes(end, r, c) }):
		case i+1 < len(f.Rules) && (&route{do: f.Rules[i+1].Do}).leads() && f.Rules[i+1].When.String() == r.When.String():
			// One route has all its requests.
		case !r.refuses() && (r.When.AsksFor("path") || r.When.AsksFor("lower(path)")):
			byPath = append(byPath, i)
		default:
			lifted = append(lifted, i)
		}
		if c.Rewrite != nil {
			break // Later conditions see the new request.
		}
	}
	if len(byPath) > fewDoublings {
		lifted = append(lifted, byPath...)
		first := f.Rules[byPath[0]]
		d.Notes.Add(Note{Place: first.Place, Kind: Changed, What: first.Said,
			Why: "a `rule` sets headers only if all interpretations of the path match, which excludes paths such as /a/../b"})
	}
	without, names := *f, map[string]bool{}
	without.Rules = nil
	for i, r := range f.Rules {
		if !slices.Contains(lifted, i) {
			without.Rules = append(without.Rules, r)
			continue
		}
		c := r.Do.(Change)
		name := slices.Concat(c.Request.names(), c.Response.names(), c.Limits, []string{"login"})[0]
		if r.ServersOnly && !c.Response.empty() && f.mayRespond(r.When, backends) {
			c.Response = Headers{Then: []Stage{{When: fromBackend, Headers: c.Response}}}
		}
		b := route{at: r.Place, above: r.Above, name: Unique(Name(name), names), when: r.When, change: c}.block(false)
		b.Kind, d.hasRules = "rule", true
		rules = append(rules, b)
	}
	return rules, &without
}

// mayRespond reports whether some requests for which when is true get a redirect or a fixed
// response, from f or from one of its backends.
func (f *Frontend) mayRespond(when Cond, backends map[string]*Backend) bool {
	responds := func(r Rule) bool {
		switch r.Do.(type) {
		case Respond, Redirect:
			return !r.When.isApartFrom(when)
		}
		return false
	}
	for name, b := range backends {
		closed := len(b.Servers) == 0 && !b.Serverless
		if (closed || slices.ContainsFunc(concat(b.Rules, b.Choices), responds)) && f.Leads(name) {
			return true
		}
	}
	return slices.ContainsFunc(f.Rules, responds)
}

// escapes reports whether an earlier rule ends some requests for which the change c of r matters.
func escapes(end, r Rule, c Change) bool {
	matters := r.refuses() || !c.Response.empty() || (&route{do: end.Do}).leads()
	return matters && !end.When.isApartFrom(r.When)
}

// isApartFrom reports whether no request can meet both conditions, with or without a final slash.
func (c Cond) isApartFrom(o Cond) bool {
	loosely := func(how, path string) Cond {
		if how != "matches" {
			path = cmp.Or(strings.TrimSuffix(path, "/"), "/")
		}
		return compare("path", how, []string{path})
	}
	if both := And(c, o); !both.IsNever() && !both.contradicts() {
		return false
	}
	both := And(c.MapPaths(loosely), o.MapPaths(loosely))
	return both.IsNever() || both.contradicts()
}

// usage counts what the rules of a frontend and of all backends do.
type usage struct {
	request, response map[string]int // These count the changes of each header.
	compared          map[string]bool
	logins, limits    map[string]int
	scheme            string
	rewrites          bool
	stages            bool // Some changes depend on the response, and so on their order.
}

func usageOf(f *Frontend, backends map[string]*Backend) usage {
	u := usage{map[string]int{}, map[string]int{}, map[string]bool{}, map[string]int{}, map[string]int{}, f.scheme(), false, false}
	all := slices.Clone(f.Rules)
	for _, b := range backends {
		if all = append(all, b.Choices...); b.Place != f.Place {
			all = append(all, b.Rules...)
		}
	}
	count := func(in map[string]int, names ...string) {
		for _, name := range names {
			in[name]++
		}
	}
	for _, r := range all {
		c, _ := r.Do.(Change)
		c = c.and(r.With)
		count(u.request, c.Request.names()...)
		count(u.response, c.Response.names()...)
		u.rewrites = u.rewrites || c.Rewrite != nil
		u.stages = u.stages || c.Response.Then != nil
		count(u.limits, c.Limits...)
		count(u.logins, c.Auth)
		for _, name := range r.headersRead(c) {
			u.compared[name] = true
		}
	}
	delete(u.logins, "")
	return u
}

// isIndependent reports whether a rule can have the change c of r, and its place among the other
// changes has no effect.
func (u usage) isIndependent(r Rule, c Change) bool {
	others := c
	others.Request, others.Response, others.Auth, others.Limits = Headers{}, Headers{}, "", nil
	switch {
	case c.empty(), !others.empty(), r.When.IsAlways(), r.When.IsNever(), u.stages && !c.Response.empty():
		return false
	case r.changes(forwardedFor), has(c.Request.Add, forwardedProto): // See settleForwarding.
		return false
	case u.scheme != "" && r.When.AsksFor("scheme"), c.Auth != "" && len(u.logins) > 1:
		return false
	}
	return !slices.ContainsFunc(c.Request.names(), func(n string) bool { return u.request[n] > 1 || u.compared[n] }) &&
		!slices.ContainsFunc(c.Response.names(), func(n string) bool { return u.response[n] > 1 }) &&
		!slices.ContainsFunc(c.Limits, func(n string) bool { return u.limits[n] > 1 }) &&
		!slices.ContainsFunc(r.headersRead(c), func(n string) bool { return u.request[n] > 0 })
}

// headersRead returns the keys of the headers that r compares, or that its change c copies.
func (r Rule) headersRead(c Change) []string {
	names := r.When.headers()
	for _, part := range c.Request.reads() {
		names = append(names, Present(part).headers()...)
	}
	return names
}

// headers returns the keys of the headers that c compares.
func (c Cond) headers() (names []string) {
	if _, name, is := strings.Cut(c.test.left, `header["`); is {
		name, _, _ = strings.Cut(name, `"`)
		return []string{headerKey(name)}
	}
	for _, a := range c.args {
		names = append(names, a.headers()...)
	}
	return names
}

// writeAddressRules replaces the routes that only refuse addresses, unless an earlier route has
// some of their requests. site is the frontend f, or one of its sites.
func writeAddressRules(site, f *Block) {
	isTrace := func(b *Block) bool { return b.Name == refuseTrace }
	earlier, own := except(routeBlocks(f.Items), isTrace), except(routeBlocks(site.Items), isTrace)
	if site == f {
		earlier = nil
	}
	if len(slices.DeleteFunc(f.itemsOf("auth", "limit", "rule"), isFileRule))+len(site.itemsOf("auth", "limit")) > 0 {
		return // These come before a route, but after the addresses of a rule.
	}
	names := map[string]bool{}
	if slices.ContainsFunc(concat(earlier, own), func(b *Block) bool { return b.route == nil || b.closed || b.Has("internal") }) {
		return
	}
	for i, b := range own {
		rule := addressRule(b, f.Original == "")
		if rule == nil || i == len(own)-1 && !site.Has("backend") ||
			slices.ContainsFunc(earlier, func(o *Block) bool { return !o.route.when.isApartFrom(b.route.when) }) {
			earlier = append(earlier, b)
			continue
		}
		*b = *rule
		b.Name = Unique(b.Name, names)
	}
}

// addressRule returns the rule that does the same as a route, or nil. The refusal of a rule gets
// the headers with `always` of the request's route. In nginx, these are the headers of b.
func addressRule(b *Block, ofNginx bool) *Block {
	do, _ := b.route.do.(Respond)
	needsRoute := func(i Item) bool {
		inherited := ofNginx && i.key() == "response_headers" && i.Block.Has("always")
		return !isCondition(i) && i.key() != "respond" && !inherited
	}
	if do.Status != 403 || do.Body != nil || do.Delay > 0 || slices.ContainsFunc(b.Items, needsRoute) {
		return nil
	}
	_, when := b.route.when.pick("host")
	parts := []Cond{when}
	if when.op == and {
		parts = when.args
	}
	at := slices.IndexFunc(parts, func(c Cond) bool { _, _, is := c.Networks(); return is })
	// The paths that a rule excepts stay open when a front controller answers them, unlike in nginx.
	if at < 0 || slices.ContainsFunc(parts, func(c Cond) bool { return c.op != testing && c.AsksFor("path") }) {
		return nil
	}
	all, inside, _ := parts[at].Networks()
	word := "allow"
	if inside {
		word = "deny"
	}
	networks, lists := SplitLists(all)
	rule := route{at: b.Place, above: b.Above, name: "clients", when: And(concat(parts[:at], parts[at+1:])...)}.block(false)
	rule.Kind = "rule"
	rule.Set(word, OneOrList(concat(networks, lists)))
	return rule
}

func routeBlocks(items []Item) (routes []*Block) {
	for _, i := range items {
		if i.key() == "route" {
			routes = append(routes, i.Block)
		}
	}
	return routes
}

// key returns the word of an attribute, or the kind of a block.
func (i Item) key() string { return cmp.Or(i.Block, &Block{Kind: i.Word}).Kind }
