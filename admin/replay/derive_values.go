package replay

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/skeinlb/skein/admin/decision"
	"github.com/skeinlb/skein/config"
)

const (
	// absent is the value of what a request does not have.
	absent = "\x00"
	// other is a word that stands for all that no rule names.
	other = "any-other"

	mostEntries  = 256 // So many entries of a list or a map are tried, the edited ones first.
	mostExamples = 24  // So many texts are made from one regular expression.
)

// dimension is one value of a request, with an example of each class. The first is the plainest.
type dimension struct {
	operand config.Operand
	values  []string
	doubt   string // It says why there may be further classes.
}

// add adds values for which c holds, and for which it just does not.
func (dim *dimension) add(c *config.Cond) {
	values := slices.Clone(constantsOf(c))
	switch c.Op {
	case config.StartsWith:
		values = []string{c.Value, c.Value + other}
	case config.Less, config.AtMost, config.Greater, config.AtLeast:
		values = []string{"0", c.Value, "1" + c.Value}
	case config.Matches:
		dim.doubt = "a regular expression has more cases than were tried"
		if re, err := syntax.Parse(c.Regex.String(), syntax.Perl); err == nil {
			values = examplesOf(re.Simplify())
		}
	}
	if c.Left.Lower {
		for _, v := range values {
			values = append(values, strings.ToUpper(v))
		}
	}
	if c.Left != plainOperand(c.Left) && c.Left.Field != config.FieldCountry {
		dim.doubt = fmt.Sprintf("%s has more cases than were tried", c.Left)
	}
	dim.values = append(dim.values, values...)
}

// distinct returns dim with each value once.
func (dim dimension) distinct() dimension {
	seen := map[string]bool{}
	dim.values = slices.DeleteFunc(dim.values, func(v string) bool {
		defer func() { seen[v] = true }()
		return seen[v]
	})
	return dim
}

// examplesOf returns short texts that a regular expression matches.
func examplesOf(re *syntax.Regexp) (all []string) {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			all = []string{strings.ToLower(string(re.Rune))}
		}
		all = append(all, string(re.Rune))
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		all = []string{"x"}
	case syntax.OpCharClass:
		for span := range slices.Chunk(re.Rune, 2) {
			if r := min(max('a', span[0]), span[1]); r > ' ' && r <= '~' {
				all = slices.Insert(all, 0, string(r))
			}
		}
		all = all[:min(len(all), 2)]
	case syntax.OpStar, syntax.OpQuest:
		all = append(examplesOf(re.Sub[0]), "")
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			all = append(all, examplesOf(sub)...)
		}
	default: // It is a sequence, which is empty for an anchor.
		all = []string{""}
		for _, sub := range re.Sub {
			var longer []string
			ends := examplesOf(sub)
			for _, begin := range all {
				for _, end := range ends {
					longer = append(longer, begin+end)
				}
			}
			all = longer[:min(len(longer), mostExamples)]
		}
	}
	return all[:min(len(all), mostExamples)]
}

// collect adds what some routes compare dim's operand with.
func (d *derivation) collect(dim *dimension, s *side, routes []*config.Route) {
	for _, r := range routes {
		for c := range comparisons(r) {
			if plainOperand(c.Left) == dim.operand {
				dim.add(c)
			}
		}
		if m := s.config.Map(r.Map); m != nil && plainOperand(m.Key) == dim.operand {
			d.addKeys(dim, m.Name)
		}
	}
}

// addKeys adds the keys that a map has in either revision.
func (d *derivation) addKeys(dim *dimension, name string) {
	old, next := d.before.entriesOf(name), d.after.entriesOf(name)
	var edited, kept []string
	for key := range maps.Keys(old) {
		if next[key] == "" {
			edited = append(edited, key)
		}
	}
	for key := range maps.Keys(next) {
		if old[key] == "" {
			edited = append(edited, key)
		} else {
			kept = append(kept, key)
		}
	}
	d.spent += (len(old) + len(next)) / 10
	slices.Sort(edited)
	slices.Sort(kept)
	keys := append(edited, kept...)
	if len(keys) > mostEntries {
		keys, dim.doubt = keys[:mostEntries], fmt.Sprintf("map %q has more entries than were tried", name)
	}
	dim.values = append(dim.values, keys...)
}

// entriesOf returns the backends of a map by key, with its runtime changes and its default.
func (s *side) entriesOf(name string) map[string]string {
	m := s.config.Map(name)
	if m == nil {
		return nil
	}
	all := map[string]string{other: m.Default}
	for _, e := range slices.Concat(m.Entries, s.runtime.Entries[name]) {
		all[e.Key] = e.Backend
	}
	maps.DeleteFunc(all, func(_, backend string) bool { return backend == "" })
	return all
}

// networksOf returns the entries of a list, or nil if there is no such list.
func (s *side) networksOf(name string) map[netip.Prefix]bool {
	if s.config.List(name) == nil {
		return nil
	}
	return s.listSets(name)[0].networks
}

// hosts returns a host of each class, and whether these are all classes.
func (d *derivation) hosts(m *move, names [2]certificateNames) (_ []string, exact bool) {
	dim := dimension{operand: config.Operand{Field: config.FieldHost}}
	for i, s := range []*side{d.before, d.after} {
		f := s.fronts[[]*listener{m.before, m.after}[i].name()]
		if f == nil {
			continue
		}
		for _, r := range f.Conditional() {
			dim.values = append(dim.values, r.Hosts...)
		}
		for _, p := range f.Passages {
			dim.values = append(dim.values, p.SNI...)
		}
		if f.TLS != nil && f.TLS.Clients != nil {
			dim.values = append(dim.values, f.TLS.Clients.Names...)
		}
		d.collect(&dim, s, slices.Concat(f.Conditional(), s.passages[f.Name]))
		dim.values = append(dim.values, slices.Sorted(maps.Keys(names[i].byHost))...)
	}
	dim.values = append(dim.values, other+".example")
	for i, host := range dim.values {
		if strings.HasPrefix(host, "*") || strings.HasPrefix(host, ".") || host == "" {
			host = other + strings.TrimLeft(host, "*")
		}
		dim.values[i] = strings.ToLower(host)
	}
	return dim.distinct().values, dim.doubt == ""
}

// paths returns a path of each class. Some have a query.
func (d *derivation) paths(old, next hostRules) dimension {
	dim := dimension{operand: config.Operand{Field: config.FieldPath}, values: []string{"/*"}}
	for _, r := range slices.Concat(old.routes, next.routes) {
		dim.values = append(dim.values, r.Paths...)
	}
	written := len(dim.values)
	d.collect(&dim, d.before, old.routes)
	d.collect(&dim, d.after, next.routes)
	var all, trees []string
	for i, p := range dim.values {
		tree, isTree := strings.CutSuffix(p, "/*")
		if !strings.HasPrefix(p, "/") {
			all, p = append(all, "/"+p), "/"+other+p
		}
		if isTree {
			all, trees = append(all, tree+"/", cmp.Or(tree, "/"), tree+"/"+other), append(trees, tree)
			continue
		}
		all = append(all, p, cmp.Or(strings.TrimSuffix(p, "/"), "/"), strings.TrimSuffix(p, "/")+"/")
		if i >= written && dim.doubt != "" { // An expression can match below the path of any route.
			for _, tree := range trees[:min(len(trees), mostExamples)] {
				all = append(all, tree+p)
			}
		}
	}
	// An access rule applies in every letter case, and its exceptions only in their own.
	if slices.ContainsFunc(slices.Concat(old.routes, next.routes), comparesPath) {
		for _, p := range all {
			all = append(all, inCapitals(p))
		}
	}
	dim.values = all
	return dim.distinct()
}

// inCapitals returns a target with its path in upper case.
func inCapitals(target string) string {
	path, _, _ := strings.Cut(target, "?")
	return strings.ToUpper(path) + target[len(path):]
}

// inOtherCase returns a target with its path in upper case, or in lower case if it is so already.
func inOtherCase(target string) string {
	if capitals := inCapitals(target); capitals != target {
		return capitals
	}
	path, _, _ := strings.Cut(target, "?")
	return strings.ToLower(path) + target[len(path):]
}

// comparesPath reports whether the condition of r looks at the path.
func comparesPath(r *config.Route) bool {
	for c := range comparisons(r) {
		if field := plainOperand(c.Left).Field; field == config.FieldPath || field == config.FieldURI {
			return true
		}
	}
	return false
}

// dimensions returns the further values on which the requests for a path depend.
func (d *derivation) dimensions(m *move, old, next hostRules, path string) (all []dimension) {
	path, _, _ = strings.Cut(path, "?")
	var sets []*addressSet
	var operands []config.Operand
	var routes [2][]*config.Route
	need := func(field config.Field, name string) {
		if o := (config.Operand{Field: field, Name: name}); !slices.Contains(operands, o) {
			operands = append(operands, o)
		}
	}
	var clientHeaders []string
	for i, s := range []*side{d.before, d.after} {
		h := []hostRules{old, next}[i]
		f := h.front
		routes[i] = slices.DeleteFunc(slices.Clone(h.routes), func(r *config.Route) bool { return !mayMatch(r, path) })
		routes[i] = append(routes[i], s.passages[f.Name]...)
		rule := s.ruleOfRoutes(routes[i]...)
		sets = slices.Concat(sets, rule.allow, rule.deny, s.listSets(slices.Concat(f.Allow, f.Deny, f.Trusted)...))
		if f.Trusted != nil {
			clientHeaders = append(clientHeaders, strings.ToLower(cmp.Or(f.ClientHeader, "x-forwarded-for")))
		}
		if m.listener().TLS && f.TLS != nil && f.TLS.Clients != nil {
			need(config.FieldCertificate, "common_name")
		}
		for _, r := range routes[i] {
			for c := range comparisons(r) {
				need(plainOperand(c.Left).Field, plainOperand(c.Left).Name)
			}
			if m := s.config.Map(r.Map); m != nil {
				need(m.Key.Field, m.Key.Name)
			}
		}
	}
	clients := d.clients(sets)
	peers := clients
	if old.front.ProxyProtocol == nil {
		peers.values = slices.DeleteFunc(slices.Clone(peers.values), func(a string) bool { return strings.Contains(a, ":") != m.listener().Addr.Addr().Is6() })
	}
	all = append(all, peers)
	if d.before.passages[old.front.Name] != nil {
		all = append(all, greetings(slices.Concat(old.front.Passages, next.front.Passages))...)
	}
	for _, name := range slices.Compact(clientHeaders) {
		all = append(all, dimension{operand: config.Operand{Field: config.FieldHeader, Name: name}, values: append([]string{absent}, clients.values...)})
	}
	if clientHeaders != nil && !m.listener().TLS {
		all = append(all, dimension{operand: config.Operand{Field: config.FieldHeader, Name: "x-forwarded-proto"}, values: []string{absent, "https"}})
	}
	for _, o := range operands {
		dim := dimension{operand: o, values: []string{absent, other}}
		switch o.Field {
		case config.FieldMethod:
			dim.values = []string{"GET", "POST", "HEAD", "PROPFIND"}
		case config.FieldCountry:
			dim.values = []string{absent, "AQ"}
		case config.FieldHeader, config.FieldCookie, config.FieldQuery, config.FieldCertificate:
		case config.FieldDestination:
			if !m.listener().only.IsValid() {
				all[0].doubt = "a condition depends on the addresses of the nodes"
			}
			continue
		case config.FieldPort:
			if m.listener().Last != 0 || old.front.ProxyProtocol != nil {
				all[0].doubt = "a condition on the port has more cases than were tried"
			}
			continue
		default:
			continue
		}
		d.collect(&dim, d.before, routes[0])
		d.collect(&dim, d.after, routes[1])
		all = append(all, dim.distinct())
	}
	return all
}

// clients returns an address for each combination of the sets. Membership changes only where a
// network begins or ends, so those addresses have all combinations.
func (d *derivation) clients(sets []*addressSet) dimension {
	var key []byte
	for _, s := range sets {
		key = fmt.Appendf(key, "%p", s)
	}
	dim, known := d.clientsBySets[string(key)]
	if known {
		return dim
	}
	dim.operand.Field = config.FieldClient
	var tried []netip.Addr
	for _, text := range []string{"203.0.113.1", decision.DefaultClient, "192.0.2.1", "2001:db8::1"} {
		tried = append(tried, netip.MustParseAddr(text))
	}
	for _, s := range sets {
		n := d.networks(s)
		dim.doubt = cmp.Or(dim.doubt, n.doubt)
		for _, p := range n.tried {
			tried = append(tried, p.Addr().Next(), p.Addr(), addressBehind(p))
		}
	}
	d.spent += len(tried) * len(sets) / 100
	seen := map[string]bool{}
	for _, a := range tried {
		class := []byte{byte(a.BitLen())}
		for _, s := range sets {
			class = append(class, widthOf(networkOf(a, s)))
		}
		if a.IsValid() && !seen[string(class)] {
			seen[string(class)], dim.values = true, append(dim.values, a.String())
		}
	}
	d.clientsBySets[string(key)] = dim
	return dim
}

// widthOf tells the networks apart that are judged differently.
func widthOf(p netip.Prefix) byte {
	return byte(slices.Index([]bool{isOneClient(p), isNarrow(p), p.Bits() >= widestProxy, p.IsValid()}, true))
}

// networks are those of a set that are tried.
type networks struct {
	tried []netip.Prefix
	doubt string
}

// networks returns the networks of s, or of a long list the edited and the widest ones.
func (d *derivation) networks(s *addressSet) networks {
	n, known := d.triedNetworks[s]
	if known {
		return n
	}
	old, next := d.before.networksOf(s.list), d.after.networksOf(s.list)
	var edited, kept []netip.Prefix
	for p := range s.networks {
		was, had := old[p]
		if is, has := next[p]; was == is && had == has {
			kept = append(kept, p)
		} else {
			edited = append(edited, p)
		}
	}
	for _, all := range [][]netip.Prefix{edited, kept} {
		slices.SortFunc(all, func(a, b netip.Prefix) int { return cmp.Or(a.Bits()-b.Bits(), a.Compare(b)) })
		n.tried = append(n.tried, all[:min(len(all), mostEntries)]...)
	}
	if len(n.tried) < len(s.networks) {
		n.doubt = "a list has more networks than were tried"
	}
	if slices.ContainsFunc(d.sources, func(l *config.List) bool { return l.Name == s.list && l.Source != nil }) {
		n.doubt = fmt.Sprintf("list %q gets networks from a source", s.list)
	}
	d.triedNetworks[s] = n
	return n
}
