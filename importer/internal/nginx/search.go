package nginx

import (
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// location is a part of the paths of a server, with the way in which nginx looks for it.
type location struct {
	directive
	how  string // "=", "^~", "~", "~*", "" (a prefix)
	path string

	rank     int        // those of a lower one are tried before
	within   draft.Cond // what the location around it takes, where that is not passed by its path
	onward   *onward    // what a `rewrite` has made of the path; nil: it is the client's
	cameBy   *directive // It is that `rewrite`, if it has led here.
	stays    bool       // That `rewrite` is the location's own, and has `break`.
	alias    string     // the path of the location around it whose `alias` counts; "": its own
	admitted bool       // by `satisfy any`, its clients need no login
	around   string     // the path of the location around it; "": there is none
	cases    int        // The values of maps have split it into this many routes so far.
}

// Ranks of locations.
const (
	exactly = iota
	expressionWithin
	prefixAlone // which keeps expressions from being tried
	expression
	prefixed
)

// rules are what a server does with requests for which host is true.
func (s *site) rules(host draft.Cond, secure bool) (rules []draft.Rule) {
	if s.closed {
		return []draft.Rule{{Place: place(s.directive), Name: "closed", When: host, Do: draft.Respond{Status: 403}}}
	}
	all := s.locations()
	s.apart = slices.ContainsFunc(append(every(s.directive, "satisfy"), s.around.all("satisfy")...), func(d directive) bool { return d.arg(1) == "any" }) ||
		slices.ContainsFunc(all, func(l location) bool { return guards(l.directive) }) ||
		guards(s.guardOf(location{})) && slices.ContainsFunc(all, func(l location) bool {
			return len(every(l.directive, "return"))+len(every(l.directive, "allow")) > 0 || slices.ContainsFunc(every(l.directive, "rewrite"), outside)
		})
	if s.said("root").name() == "" && s.last("try_files").name() != "" {
		all = append(all, location{directive: directive{no: s.last("try_files").no, file: s.file, words: []string{"root", "html"}}, path: "/", rank: prefixed})
	}
	slashes := s.slashes(all, host)
	if root := s.said("root"); root.name() != "" && !slices.ContainsFunc(all, func(l location) bool { return l.path == "/" && (l.how == "" || l.how == "^~") }) {
		all = append(all, location{directive: directive{no: root.no, file: root.file, words: root.words}, path: "/", rank: prefixed}) // what no location takes
	}
	s.found, s.secure, s.answers = all, secure, nil
	s.claimUpstream()

	rules = s.direct(s.directive, host, location{})
	for i, r := range rules {
		if _, leads := r.Do.(draft.To); !leads && !r.Located { // nginx checks the size only in a location.
			rules[i].With.MaxBody = "0B"
		}
	}
	rules = s.withMaxBody(location{}, rules)
	if slices.ContainsFunc(rules, func(r draft.Rule) bool { return r.When.String() == host.String() }) {
		return rules // every request has found its end
	}
	rules = append(rules, slashes...)
	if !s.apart {
		rules = append(rules, s.access(location{}, host)...)
		if ended(rules, host) {
			return rules // nobody gets in
		}
	}
	plain := slices.DeleteFunc(slices.Clone(all), func(l location) bool { return l.how != "" })
	slices.SortStableFunc(plain, func(a, b location) int { return strings.Compare(a.path, b.path) })
	for _, l := range all {
		when, ok := l.when()
		if !ok {
			rules = append(rules, s.unknownPaths(l, host)...)
			continue
		}
		if l.how == "^~" {
			when = draft.And(when, notBelow(l.path, plain))
		}
		if when = draft.And(host, when); l.last("internal").name() != "" {
			rule, _ := s.pass(l, when, secure)
			if !rule.With.Internal { // Its 404 has the headers and pages of the location.
				rule = s.located(l, []draft.Rule{rule})[0]
			}
			rules = append(rules, rule)
			continue
		}
		rules = append(rules, s.withMaxBody(l, s.serve(l, when))...)
	}
	return rules
}

// notBelow is false for the paths of those locations, sorted by path, that are longer than prefix and begin with it.
func notBelow(prefix string, sorted []location) draft.Cond {
	var all []draft.Cond
	for i := sort.Search(len(sorted), func(i int) bool { return sorted[i].path > prefix }); i < len(sorted) && strings.HasPrefix(sorted[i].path, prefix); i++ {
		all = append(all, draft.Not(draft.StartsWith("path", sorted[i].path)))
	}
	return draft.And(all...)
}

// ended reports whether the last of the rules takes every request for which when is true.
func ended(rules []draft.Rule, when draft.Cond) bool {
	n := len(rules)
	return n > 0 && rules[n-1].When.String() == when.String()
}

// serve is what a location does with requests for which when is true: what answers at once, who may come, and where the rest is passed on.
func (s *site) serve(l location, when draft.Cond) []draft.Rule {
	return s.located(l, s.locationRules(l, when))
}

func (s *site) locationRules(l location, when draft.Cond) (rules []draft.Rule) {
	if rules, is := s.byCases(l, when); is {
		return rules
	}
	// Within `limit_except`, nginx does not run the location's `return`, `rewrite` and `if`.
	rules = append(s.methods(l, when), s.direct(l.directive, when, l)...)
	if ended(rules, when) {
		return rules
	}
	var who []draft.Rule
	if s.apart {
		who = s.access(l, when)
	}
	if s.satisfiesAny(l) && s.wantsLogin(l) {
		return slices.Concat(rules, s.fallbackRefusals(l, when), s.either(l, when))
	}
	if rules = append(rules, who...); ended(who, when) {
		return rules
	}
	if there, is := s.passOn(l, when); is {
		return append(rules, there...)
	}
	if rules = append(rules, s.fallbackRefusals(l, when)...); ended(rules, when) {
		return rules
	}
	return append(rules, s.branches(l, when)...)
}

// branches passes on the requests that l has admitted, as its `if` blocks and then its own lines say.
func (s *site) branches(l location, when draft.Cond) (rules []draft.Rule) {
	// The last `if` that holds counts, unless the `break` of an earlier one has ended the search.
	var breaking, others []directive
	for _, d := range l.all("if") {
		if rewrites(d) {
			breaking = append(breaking, d)
		} else {
			others = slices.Insert(others, 0, d)
		}
	}
	for _, d := range append(breaking, others...) {
		if c, err := s.r.condition(l, d.words[1:]); err == nil && changes(d) {
			one := l
			one.directive = l.with(d)
			if r, ok := s.pass(one, draft.And(when, c), s.secure); ok {
				rules = append(rules, s.withPages(one, r))
			}
		}
	}
	if r, ok := s.passGuarded(l, when); ok {
		rules = append(rules, s.withPages(l, r))
		if m, is := r.Do.(draft.Mapped); is && m.Default == "" {
			rules = append(rules, draft.Rule{Place: r.Place, Name: "no-entry", When: when, Do: draft.Respond{Status: 500}})
		}
	}
	return rules
}

// changes reports whether an `if` has nothing in it but other values for what its location does.
func changes(d directive) bool {
	return len(d.inner) > 0 && !slices.ContainsFunc(d.inner, func(i directive) bool {
		stays := i.name() == "rewrite" && i.arg(3) == "break" && !outside(i) && len(d.all("rewrite")) == 1
		return !stays && !slices.Contains([]string{"add_header", "proxy_set_header", "proxy_hide_header", "expires", "proxy_pass", "limit_rate", "more_set_headers", "access_log", "root", "alias", "gzip"}, i.name())
	})
}

// overrides reports whether a block has lines that replace those of that name around it. The lines
// of the module headers-more add up.
func (d directive) overrides(name string) bool {
	return d.last(name).name() != "" && !strings.HasPrefix(name, "more_")
}

// with is a location's directive with those of a block within it, which count in the place of its own.
func (l location) with(d directive) directive {
	out := l.directive
	out.inner = nil
	for _, i := range l.inner {
		name := i.name()
		if name == "if" || name == "limit_except" {
			continue
		}
		if replaced := d.overrides(name) || guards(d) && (name == "allow" || name == "deny"); !replaced {
			out.inner = append(out.inner, i)
		}
	}
	out.inner = append(out.inner, d.inner...)
	out.no, out.above = d.no, d.above
	return out
}

// locations are those of a server in the order in which they are tried: exact ones, prefixes that end the search, expressions in their order, and
// then the longest prefix.
func (s *site) locations() []location {
	all := within(s.directive, nil)
	sort.SliceStable(all, func(i, j int) bool {
		a, b := all[i], all[j]
		if a.rank != b.rank {
			return a.rank < b.rank
		}
		return (a.rank == exactly || a.rank == prefixAlone || a.rank == prefixed) && len(a.path) > len(b.path)
	})
	return all
}

// signAtPath is what a location says without a blank after its sign.
var signAtPath = draft.Pattern(`^(=|\^~|~\*?)(.+)$`)

// within are the locations of a block, and those in them: they have what stands around them, and are looked for when nginx has chosen that.
func within(d directive, around *location) (all []location) {
	var own []location
	for _, i := range d.all("location") {
		l := location{directive: i, path: i.arg(1)}
		if len(i.words) > 2 {
			l.how, l.path = i.arg(1), i.arg(2)
		} else if m := signAtPath().FindStringSubmatch(l.path); m != nil {
			l.how, l.path = m[1], m[2]
		}
		if l.how == "~" || l.how == "~*" {
			l.path = draft.EscapedExpression(l.path)
			l.numberGroups()
		} else {
			l.path = draft.EscapedPath(l.path)
		}
		if !strings.HasPrefix(l.path, "@") {
			own = append(own, l)
		}
	}
	sorted := slices.SortedStableFunc(slices.Values(own), func(a, b location) int { return strings.Compare(a.path, b.path) })
	sorted = slices.DeleteFunc(sorted, func(l location) bool { return l.how == "=" || l.byExpression() })
	var expressions []location // nginx tries those within a prefix first.
	for _, l := range own {
		l.rank = map[string]int{"=": exactly, "^~": prefixAlone, "~": expression, "~*": expression}[l.how]
		if l.how == "" {
			l.rank = prefixed
		}
		if around != nil {
			if !l.byExpression() && around.rank != expression && around.within.Given("path", l.path).IsNever() {
				continue // A longer location beside the one around it has all its paths.
			}
			l.nested(*around)
			for _, o := range sorted {
				if l.byExpression() && o.how == "^~" {
					l.within = draft.And(l.within, draft.Not(draft.And(draft.StartsWith("path", o.path), notBelow(o.path, sorted))))
				}
			}
		}
		chosen := l
		if l.rank != expression && len(l.all("location")) > 0 {
			chosen.within = draft.And(chosen.within, notBelow(l.path, sorted))
		}
		if found := append(within(l.directive, &chosen), l); l.byExpression() {
			expressions = append(expressions, found...)
		} else {
			all = append(all, found...)
		}
	}
	return append(all, expressions...)
}

// numberGroups writes the named groups of l's expression by their numbers where l uses them.
func (l *location) numberGroups() {
	re, err := regexp.Compile(l.path)
	if err != nil {
		return
	}
	numbers := assignments{}
	for n, name := range re.SubexpNames()[:min(re.NumSubexp()+1, 10)] {
		if name != "" {
			numbers["$"+name] = "$" + strconv.Itoa(n)
		}
	}
	l.inner = slices.Clone(l.inner)
	for i, d := range l.inner {
		if slices.Contains([]string{"alias", "try_files", "proxy_pass"}, d.name()) {
			l.inner[i] = numbers.in(d)
		}
	}
}

// nested gives l what it has of the location around it.
func (l *location) nested(around location) {
	taken, _ := around.when()
	l.around = around.path
	if l.directive.last("alias").name() == "" && l.directive.last("root").name() == "" && around.last("alias").name() != "" {
		l.alias = orElse(around.alias, around.path)
	}
	l.inner = slices.Concat(slices.DeleteFunc(slices.Clone(around.inner), func(i directive) bool {
		name := i.name()
		return slices.Contains([]string{"location", "if", "return", "rewrite", "break", "limit_except", "try_files", "stub_status"}, name) || slices.Contains(handlers, name) ||
			l.overrides(name) || guards(l.directive) && (name == "allow" || name == "deny") || (name == "root" || name == "alias") && l.last("root").name()+l.last("alias").name() != ""
	}), l.inner)
	switch {
	case around.rank == expression:
		l.rank, l.within = expression, taken
	case l.rank == expression:
		l.rank, l.within = expressionWithin, taken
	case l.rank == prefixed && around.rank == prefixAlone:
		l.how, l.rank = "^~", prefixAlone
	case l.rank == prefixAlone && around.rank == prefixed: // It stops only the expressions beside it.
		l.how, l.rank = "", prefixed
	}
}

// when is true for the paths of a location; not ok: skein does not take its expression.
func (l location) when() (c draft.Cond, ok bool) {
	switch l.how {
	case "=":
		return draft.And(l.within, draft.Equal("path", l.path)), true
	case "~", "~*":
		expr, ok := draft.Expression(l.path)
		if l.how == "~*" {
			expr = "(?i)" + expr
		}
		return draft.And(l.within, draft.Matches("path", expr)), ok
	}
	if l.path == "/" {
		return l.within, true
	}
	return draft.And(l.within, draft.StartsWith("path", l.path)), true
}

// slashes sends clients to /app/ who ask for /app, where a location is for what lies below it alone: nginx does so where it passes requests on.
func (s *site) slashes(all []location, host draft.Cond) (rules []draft.Rule) {
	var paths [][]string
	alike := map[string]int{} // Locations with the same headers and limit share a rule.
	own := map[string]bool{}
	for _, l := range all {
		own[l.path] = own[l.path] || l.how != "~" && l.how != "~*"
	}
	for _, l := range all {
		name := strings.TrimSuffix(l.path, "/")
		if name == "" || name == l.path || l.how != "" && l.how != "^~" || !slices.ContainsFunc(l.inner, func(d directive) bool { return strings.HasSuffix(d.name(), "_pass") }) {
			continue
		}
		if own[name] {
			continue
		}
		rule := s.withMaxBody(l, []draft.Rule{{Place: place(s.directive), Name: "slash",
			Do:   draft.Redirect{To: draft.Value(`replace(uri, "^([^?]*)", "$1/")`), Status: 301},
			With: draft.Change{Response: draft.Headers{Set: s.moreHeaders(l), Add: s.added(s.nearest(l, "add_header"))}}}})[0]
		key := rule.With.MaxBody + rule.With.Response.String()
		if l.last("internal").name() != "" {
			rule.Do, rule.With = draft.Respond{Status: 404}, draft.Change{}
			rule, key = s.located(l, []draft.Rule{rule})[0], "internal "+l.path
		}
		if logs := l.all("access_log"); len(logs) > 0 {
			rule.With.Logging, key = &draft.Logging{Logs: s.r.logsOf(logs)}, key+" "+l.path
		}
		if _, known := alike[key]; !known {
			alike[key], rules, paths = len(rules), append(rules, rule), append(paths, nil)
		}
		paths[alike[key]] = append(paths[alike[key]], name)
	}
	for i := range rules {
		rules[i].When = draft.And(host, draft.Equal("path", paths[i]...))
	}
	return rules
}

// landing is a location that a path may come to, and when it does.
type landing struct {
	location
	when draft.Cond
}

// landings are the locations that take a path which `rewrite` has made by an expression, in the order in which they are tried. Not sure: it may be
// another one, as the rest of the path has it.
func (s *site) landings(expr, to string) (all []landing, sure bool) {
	return remembered(s, "landings "+expr+"\n"+to, func() ([]landing, bool) { return s.findLandings(expr, to) })
}

func (s *site) findLandings(expr, to string) (all []landing, sure bool) {
	to, _, _ = strings.Cut(to, "?")
	begin, _, varies := strings.Cut(to, "$")
	sure = true
	best := location{directive: directive{words: []string{"location"}}, path: "/", rank: prefixed}
	for _, l := range s.found {
		switch {
		case l.how == "~" || l.how == "~*":
		case l.path == to && !varies && l.how == "=":
			return []landing{{l, draft.Always}}, true
		case l.how == "=":
			sure = sure && !(varies && strings.HasPrefix(l.path, begin))
		case strings.HasPrefix(begin, l.path) && len(l.path) >= len(best.path):
			best = l
		case varies && strings.HasPrefix(l.path, begin):
			sure = false
		}
	}
	holds := func(how, v string) draft.Cond {
		is := strings.HasPrefix(begin, v)
		if how == "matches" && !varies {
			is, _ = regexp.MatchString(v, to) // The location with a faulty one has a note.
		}
		return map[bool]draft.Cond{true: draft.Always, false: draft.Never}[is]
	}
	same := varies && strings.HasSuffix(strings.TrimSuffix(expr, "$"), "(.*)") && regexp.MustCompile(`\$[0-9]$`).MatchString(to) // it ends as it did
	for _, l := range s.found {
		if !l.byExpression() || best.rank == prefixAlone && l.rank != expressionWithin || l.within.MapPaths(holds).IsNever() {
			continue
		}
		when, ok := location{how: l.how, path: l.path}.when()
		source, fits := draft.Expression(l.path)
		if !ok || !fits {
			wider, known := draft.Wider("(?i)" + l.path)
			sure = sure && (!l.guarded() || !varies && known && holds("matches", wider).IsNever())
			continue
		}
		re := regexp.MustCompile(map[bool]string{true: "(?i)"}[l.how == "~*"] + source)
		switch anchored := strings.HasPrefix(source, "^"); {
		case !varies && re.MatchString(to):
			return append(all, landing{l, draft.Always}), sure
		case !varies:
		case anchored && !l.mayBegin(source, begin):
		case !anchored && l.guarded() && mayBecome(expr, to, re):
			sure = false
		case !anchored && same:
			all = append(all, landing{l, when})
		case !anchored && !re.MatchString(regexp.MustCompile(`\$[0-9]`).ReplaceAllString(to, "x")):
			if l.last("fastcgi_pass").name() != "" && endsInScript().MatchString(expr+" "+to) {
				all = append(all, landing{l, when})
			}
		default:
			sure = false
		}
	}
	return append(all, landing{best, draft.Always}), sure
}

var (
	// endsInScript matches an expression and a target whose last group has the ending of programs.
	endsInScript = draft.Pattern(`\.php\)\$? .*\$[0-9]$`)
	innerGroup   = draft.Pattern(`\\.|\[[^]]*\]|\([^()]*\)`)
)

// mayBegin reports whether a path that begins so may match an alternative of l's expression.
func (l location) mayBegin(expr, begin string) bool {
	if l.how == "~*" {
		expr, begin = strings.ToLower(expr), strings.ToLower(begin)
	}
	for innerGroup().MatchString(expr) {
		expr = innerGroup().ReplaceAllString(expr, ".")
	}
	return slices.ContainsFunc(strings.Split(expr, "|"), func(one string) bool {
		rest, anchored := strings.CutPrefix(one, "^")
		return !anchored || alike(rest, begin)
	})
}

// alike reports whether a path that begins so may match an expression that is bound to its beginning.
func alike(expr, begin string) bool {
	n := strings.IndexAny(expr, `\.+*?()|[]{}^$`)
	if n < 0 {
		n = len(expr)
	} else if n > 0 && strings.IndexByte("*?{", expr[n]) >= 0 {
		n--
	}
	return strings.HasPrefix(expr[:n], begin) || strings.HasPrefix(begin, expr[:n])
}
