package draft

import (
	"maps"
	"slices"
	"strings"
)

// This file writes the changes of response headers once in their frontend, with conditions, where
// each route would repeat them. The frontend's blocks apply before those of routes and rules. So a
// change moves only together with all others that write or read one of its headers.

// responseChange is a rule that writes or reads headers of responses.
type responseChange struct {
	backend *Backend // nil: It is a rule of the frontend.
	index   int      // It is the place among the rules there.
	Rule

	headers []string // These are the keys of what it writes or reads.
	movable bool
}

// fromBackend is true for the responses of servers, caches and files.
var fromBackend = Not(Equal("backend", ""))

// shareResponses returns the stages for the frontend itself, and f and the backends without their
// rules. It changes nothing unless the text gets shorter.
func (d *Draft) shareResponses(f *Frontend, backends map[string]*Backend) (Headers, *Frontend, map[string]*Backend) {
	joined := slices.ContainsFunc(f.Rules, func(r Rule) bool { return r.from != Place{} })
	if f.TCP || f.Sites != nil || joined {
		return Headers{}, f, backends
	}
	moved := movedChanges(responseChanges(f, backends))
	if len(moved) == 0 {
		return Headers{}, f, backends
	}
	stay := func(b *Backend, rules []Rule) (rest []Rule) {
		for i, r := range rules {
			if !slices.ContainsFunc(moved, func(c responseChange) bool { return c.backend == b && c.index == i }) {
				rest = append(rest, r)
			}
		}
		return rest
	}
	without, others := *f, maps.Clone(backends)
	without.Rules = stay(nil, f.Rules)
	for _, c := range moved {
		if c.backend != nil {
			b := *c.backend
			b.Rules, others[b.Name] = stay(c.backend, b.Rules), &b
		}
	}
	lines, responds := d.measure(&without, others)
	shared, written := stagesOf(moved, f.scheme(), responds), &Block{}
	shared.addToResponses(written)
	if before, _ := d.measure(f, backends); before <= lines+linesIn(written.Items) {
		return Headers{}, f, backends
	}
	return shared, &without, others
}

// measure returns the lines that the rules of f need, and whether a route responds by itself.
func (d *Draft) measure(f *Frontend, backends map[string]*Backend) (lines int, responds bool) {
	scratch := &Draft{withoutRules: d.withoutRules}
	rules, f := scratch.liftRules(f, backends)
	routes, _ := routesOf(f, backends, &scratch.Notes)
	routes = joinRoutes(routes)
	_, response := common(routes, true)
	b := &Block{}
	response.addToResponses(b)
	for _, r := range rules {
		b.Add(r)
	}
	writeRoutes(b, routes, false)
	return linesIn(b.Items), slices.ContainsFunc(routes, func(r route) bool { return !r.leads() })
}

func linesIn(items []Item) (n int) {
	for _, i := range items {
		n += max(1, strings.Count(i.Block.Text(), "\n"))
	}
	return n
}

var responseHeader = Pattern(`response_header\["([^"]+)"\]`)

// touched returns the keys of the response headers that c writes or reads.
func (c Change) touched() []string {
	keys := c.Response.names()
	for _, s := range c.Response.Then {
		keys = append(keys, s.names()...)
	}
	for _, m := range responseHeader().FindAllStringSubmatch(c.Response.String(), -1) {
		keys = append(keys, headerKey(m[1]))
	}
	if c.Cookies != nil {
		keys = append(keys, "set-cookie")
	}
	return keys
}

// responseChanges returns those of f and of its backends, in the order in which they apply.
func responseChanges(f *Frontend, backends map[string]*Backend) (all []responseChange) {
	use := usageOf(f, backends)
	collect := func(b *Backend, rules []Rule) {
		ended := b != nil // The frontend has ended some requests before a backend's rules.
		for i, r := range rules {
			c, changes := r.Do.(Change)
			ended = ended || !changes
			if headers := c.and(r.With).touched(); headers != nil {
				c.Response = Headers{}
				movable := changes && c.empty() && (r.ServersOnly || !ended) && use.keeps(r.When)
				all = append(all, responseChange{b, i, r, headers, movable && (b == nil || b.Choices == nil)})
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(backends)) {
		if b := backends[name]; b.Place != f.Place && len(b.Rules) > 0 && f.Leads(name) {
			collect(b, b.Rules)
		}
	}
	collect(nil, f.Rules)
	var ofAllResponses []string
	for _, c := range all {
		if _, changes := c.Do.(Change); changes && !c.ServersOnly {
			ofAllResponses = append(ofAllResponses, c.headers...)
		}
	}
	// A redirect or a fixed response never meets the changes that are only for servers.
	return slices.DeleteFunc(all, func(c responseChange) bool {
		_, changes := c.Do.(Change)
		return !changes && !(&route{do: c.Do}).leads() && !intersects(c.headers, ofAllResponses)
	})
}

// keeps reports whether no rule changes what c compares.
func (u usage) keeps(c Cond) bool {
	readsURL := c.hasTest(func(t Cond) bool {
		return !slices.Contains([]string{"client", "destination", "port", "scheme", "sni", "method"}, t.test.left)
	})
	return c.IsWritable() && (!u.rewrites || !readsURL) &&
		!slices.ContainsFunc(c.headers(), func(name string) bool { return u.request[name] > 0 })
}

// Leads reports whether f passes some requests to a backend.
func (f *Frontend) Leads(backend string) bool {
	return f.Backend == backend || slices.ContainsFunc(f.Rules, func(r Rule) bool {
		m, mapped := r.Do.(Mapped)
		return r.Do == To{backend} || mapped && m.Leads(backend)
	})
}

// movedChanges returns the frontend's changes that can move, and those of backends that have to
// move with them.
func movedChanges(all []responseChange) []responseChange {
	var pinned, replaced, written, ofFrontend []string
	for _, c := range all {
		if !c.movable {
			pinned = append(pinned, c.headers...)
			continue
		}
		if c.backend == nil {
			ofFrontend = append(ofFrontend, c.headers...)
		}
		for _, s := range c.Do.(Change).Response.stages() {
			replaced = append(replaced, Headers{Replace: s.Replace}.names()...)
			written = append(written, Headers{Set: s.Set, Add: s.Add}.names()...)
		}
	}
	// `replace` does not see what another block has written. Only a route can combine the two.
	pinned = append(pinned, slices.DeleteFunc(replaced, func(key string) bool { return !slices.Contains(written, key) })...)
	pinned, ofFrontend = connected(all, pinned), connected(all, ofFrontend)
	return slices.DeleteFunc(all, func(c responseChange) bool {
		return intersects(c.headers, pinned) || !intersects(c.headers, ofFrontend)
	})
}

// connected returns the keys, and those that a chain of changes connects with them.
func connected(all []responseChange, keys []string) []string {
	for grown := true; grown; {
		grown = false
		for _, c := range all {
			if intersects(c.headers, keys) && slices.ContainsFunc(c.headers, func(k string) bool { return !slices.Contains(keys, k) }) {
				keys, grown = append(keys, c.headers...), true
			}
		}
	}
	return keys
}

func intersects(a, b []string) bool {
	return slices.ContainsFunc(a, func(key string) bool { return slices.Contains(b, key) })
}

// stagesOf returns the changes as the stages of a frontend. responds says that it also has
// responses without a backend.
func stagesOf(moved []responseChange, scheme string, responds bool) (h Headers) {
	var groups []*stageGroup
	for _, c := range moved {
		when := c.When
		if scheme != "" {
			when = when.Given("scheme", scheme)
		}
		if c.backend != nil {
			when = And(Equal("backend", c.backend.Name), when)
		} else if c.ServersOnly && responds {
			when = And(fromBackend, when)
		}
		for _, s := range c.Do.(Change).Response.stages() {
			s.When, s.Above = And(when, s.When), c.Above
			if !s.empty() && !s.When.IsNever() {
				groups = withStage(groups, s)
			}
		}
	}
	for _, g := range groups {
		g.stage.Headers = joinHeaders(g.parts)
		h.Then = append(h.Then, g.stage)
	}
	return h
}

// stageGroup has the changes that become one stage.
type stageGroup struct {
	stage   Stage  // Its Headers are still in parts.
	when    string // The condition of all parts.
	parts   []Headers
	touched map[string]bool // The keys of the headers that it writes or reads.
	reads   bool            // It reads a header, so it depends on its place.
}

// withStage adds s to an earlier group with the same condition, if neither of them nor a group
// between them depends on its place. Otherwise s comes last.
func withStage(groups []*stageGroup, s Stage) []*stageGroup {
	when := s.When.String()
	touched := Change{Response: Headers{Then: []Stage{s}}}.touched()
	reads := responseHeader().MatchString(when + s.String())
	var group *stageGroup
	for _, earlier := range slices.Backward(groups) {
		if earlier.when == when && !reads && !earlier.reads {
			group = earlier
			break
		}
		if slices.ContainsFunc(touched, func(key string) bool { return earlier.touched[key] }) {
			break
		}
	}
	if group == nil {
		group = &stageGroup{stage: Stage{When: s.When}, when: when, touched: map[string]bool{}, reads: reads}
		groups = append(groups, group)
	}
	group.parts, group.stage.Above = append(group.parts, s.Headers), append(group.stage.Above, s.Above...)
	for _, key := range touched {
		group.touched[key] = true
	}
	return groups
}
