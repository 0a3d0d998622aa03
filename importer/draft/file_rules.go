package draft

import "slices"

// FileRule gives a file its response headers, also where it answers for another path: as the index
// of a directory, or as a fallback. It applies after the headers of the route.
type FileRule struct {
	Place
	Name     string
	When     Cond // The path is that of the file.
	Response Headers

	OnlyFiles bool // Some requests for that path get a redirect or a fixed response, without them.
}

// Instead returns the changes that turn each of the others into h, for responses without a server.
func (h Headers) Instead(others []Headers) (out Headers) {
	differing := h.Differences(others...)
	own, _ := h.split(differing...)
	out.Remove, out.Set = own.Remove, together(concat(own.Set, own.Add))
	for _, o := range others {
		theirs, _ := o.split(differing...)
		for _, f := range concat(theirs.Set, theirs.Add) {
			if !has(out.Set, f.Name) && !sentByItself.MatchString(headerKey(f.Name)) {
				out.Remove = append(out.Remove, f.Name)
			}
		}
	}
	return out
}

// Differences returns the keys of the headers that h and one of the others change in different
// ways, apart from `replace`.
func (h Headers) Differences(others ...Headers) (keys []string) {
	h.Replace = nil
	own := h.byKey()
	for _, o := range others {
		o.Replace = nil
		theirs := o.byKey()
		for _, key := range h.and(o).names() {
			if own.of(key).String() != theirs.of(key).String() {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// OnFiles returns the changes that have an effect on a response without a server.
func (h Headers) OnFiles() Headers {
	h.Replace = nil
	h.Remove = slices.DeleteFunc(slices.Clone(h.Remove), func(name string) bool { return !sentByItself.MatchString(headerKey(name)) })
	return h
}

// Without returns h without the changes of the headers that o changes.
func (h Headers) Without(o Headers) Headers {
	_, rest := h.split(o.names()...)
	rest.Then = h.Then
	return rest
}

// Unless returns the changes of a route whose files have h, and whose other backend has handedOn.
func (h Headers) Unless(backend string, handedOn Headers) Headers {
	// Files lack the headers that only servers send, so their removal needs no condition.
	onlyOfServers := slices.DeleteFunc(slices.Clone(handedOn.Remove), func(name string) bool { return sentByItself.MatchString(headerKey(name)) })
	h, handedOn = h.OnFiles(), handedOn.OnFiles()
	differing := h.Differences(handedOn)
	ofFiles, both := h.split(differing...)
	ofServers, _ := handedOn.split(differing...)
	both.Remove = concat(onlyOfServers, both.Remove)
	for _, s := range []Stage{{When: Not(Equal("backend", backend)), Headers: ofFiles}, {When: Equal("backend", backend), Headers: ofServers}} {
		if !s.empty() {
			both.Then = append(both.Then, s)
		}
	}
	return both
}

// writeFileRules adds the rules to their frontend.
func writeFileRules(f *Block, rules []FileRule) {
	names := map[string]bool{}
	for _, r := range rules {
		change := Change{Response: r.Response}
		if r.OnlyFiles {
			change.Response = Headers{Then: []Stage{{When: fromBackend, Headers: r.Response}}}
		}
		b := route{at: r.Place, name: Unique(Name(r.Name), names), base: Name(r.Name), when: r.When, change: change}.block(false)
		b.Kind, b.ofFiles = "rule", true
		f.Add(b)
	}
}

func isFileRule(i Item) bool { return i.Block != nil && i.Block.ofFiles }

// fileRulesFor returns the rules that can match the hosts of a site. They have to stand in the
// site, because those of a frontend apply before the routes of its sites.
func fileRulesFor(hosts []string, rules []Item, owned map[string]bool) (own []Item) {
	names := map[string]bool{}
	for _, i := range rules {
		when := i.Block.route.when.mapTests(func(t Cond) Cond {
			values, isHost := t.only("host")
			if !isHost || slices.ContainsFunc(values, func(v string) bool { return !owned[v] }) {
				return t
			}
			others := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool {
				return slices.ContainsFunc(values, func(v string) bool { return coversHost(v, h) })
			})
			switch len(others) {
			case 0:
				return Always
			case len(hosts):
				return Never
			}
			return t
		})
		if !when.IsNever() {
			b := route{at: i.Block.Place, name: Unique(cutName(i.Block.route.base, mostRouteName), names), when: when}.block(false)
			b.Kind, b.route, b.ofFiles = "rule", nil, true
			b.Items = append(b.Items, i.Block.itemsOf("response_headers")...)
			own = append(own, Item{Block: b})
		}
	}
	return own
}
