package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// maxCases bounds the routes into which the values of maps split one location.
const maxCases = 32

// valued are the directives whose values are no texts in skein, but parts of a backend or a route.
var valued = []string{"proxy_pass", "expires", "root", "alias", "try_files", "rewrite", "limit_rate", "auth_basic"}

var variableUse = draft.Pattern(`\$(?:\w+|\{\w+\})`)

// byCases serves a location once for each value of a map that one of these directives uses.
func (s *site) byCases(l location, when draft.Cond) (rules []draft.Rule, is bool) {
	for _, inherited := range []string{"expires", "auth_basic"} {
		if len(l.all(inherited)) == 0 {
			l.inner = slices.Concat(l.inner, s.nearest(l, inherited))
		}
	}
	name, m := s.mapUsed(l)
	if m == nil {
		return nil, false
	}
	values := m.results()
	if l.cases = max(l.cases, 1) * max(len(values), 2); l.cases > maxCases {
		return nil, false
	}
	cases := make([]draft.Cond, len(values)) // The last one takes the rest.
	for i, value := range values[:len(values)-1] {
		var err error
		cases[i], err = (&conditions{r: s.r}).fold(m, func(result string) (draft.Cond, error) {
			if result == value {
				return draft.Always, nil
			}
			return draft.Never, nil
		})
		if err != nil {
			return nil, false
		}
	}
	for i, value := range values {
		one := l
		one.inner = slices.Clone(l.inner)
		for j, d := range one.inner {
			if slices.Contains(valued, d.name()) {
				one.inner[j] = assignments{"$" + name: value}.in(d)
			}
		}
		c := draft.And(when, cases[i])
		if rules = append(rules, s.serve(one, c)...); !ended(rules, c) {
			rules = append(rules, draft.Closed(place(l.directive), c))
		}
	}
	return rules, true
}

// mapUsed returns the first map whose variable is in one of these directives of l.
func (s *site) mapUsed(l location) (string, *valueMap) {
	for _, d := range l.inner {
		if !slices.Contains(valued, d.name()) || d.name() == "proxy_pass" && s.table(l, d) != nil ||
			d.name() == "rewrite" && outside(d) {
			continue
		}
		for _, use := range variableUse().FindAllString(d.args(), -1) {
			name, _ := variable(use[1:])
			if m, _ := s.r.valueMap(name); m != nil {
				return name, m
			}
		}
	}
	return "", nil
}

// jump serves a `return` whose status an `error_page STATUS = @name` takes to a named location.
func (s *site) jump(ret directive, l location, when draft.Cond) (rules []draft.Rule, is bool) {
	if len(ret.words) != 2 || l.named() {
		return nil, false
	}
	for _, page := range s.nearest(l, "error_page") {
		n := len(page.words)
		if n < 4 || page.words[n-2] != "=" || !slices.Contains(page.words[1:n-2], ret.arg(1)) {
			continue
		}
		if rules, is = s.serveNamed(page.words[n-1], when); is {
			s.r.done[page.id()] = s.r.done[page.id()] || n == 4
			return rules, true
		}
	}
	return nil, false
}

// passOn serves a location whose `try_files` finds no file, and so passes every request on to a
// named location. It tries only /dev/null, or has no `root`. A request has to pass the guards of
// both locations.
func (s *site) passOn(l location, when draft.Cond) (rules []draft.Rule, is bool) {
	try := s.tryFiles(l)
	if len(try.words) < 3 {
		return nil, false
	}
	name, findsNothing := try.arg(len(try.words)-1), len(try.words) == 3 && try.arg(1) == "/dev/null"
	to, found := s.namedLocation(name)
	// The routes of the named location would not have a path that was rewritten on the way here.
	keepsPath := l.onward == nil && s.rewritten(l, "", "") == nil
	passesAll := !slices.ContainsFunc(l.all("if"), changes) // Such an `if` turns `try_files` off.
	if !found || l.named() || !findsNothing && (!s.lacksRoot(l) || !keepsPath || !passesAll || s.guardsHaveOtherPages(l, to)) {
		return nil, false
	}
	auth, refusal := s.auth(l)
	if refusal != 0 {
		closed := draft.Rule{Place: place(l.directive), Name: "closed", When: when, Do: draft.Respond{Status: refusal}}
		return []draft.Rule{closed}, true
	}
	rules, is = s.serveNamed(name, when)
	for i, r := range rules {
		if r.With.Auth != "" && auth != "" && r.With.Auth != auth {
			return nil, false
		}
		rules[i].With.Auth = orElse(r.With.Auth, auth)
		rates := s.limits(l)
		open, _ := s.connLimits(l)
		if rates != nil || open != nil { // nginx counts a request once for each kind of limit.
			if rates == nil {
				rates = s.limits(to)
			}
			if open == nil {
				open = s.connLimitsOnTheWay(to)
			}
			rules[i].With.Limits = slices.Concat(rates, open)
		}
		if _, leads := r.Do.(draft.To); leads && strings.Trim(l.path, "/") != "" {
			rules[i].Name = routeName(l.path, r.Do)
		}
	}
	if !findsNothing {
		s.r.note(try, draft.Changed, "it has no `root`, so nginx looks for files in its own directory; skein passes all requests to "+name,
			"if that directory has files of this site, write it as `root`, and import again")
	}
	return rules, is
}

// guardsHaveOtherPages reports whether l can refuse a request with other error pages than those of
// the location to. One route has only one page for each status, so it cannot stand for both.
func (s *site) guardsHaveOtherPages(l, to location) bool {
	guards := func(name string) bool { return s.nearest(l, name) != nil }
	pages := slices.Concat(l.all("error_page"), to.all("error_page"))
	ofBodyLimit := func(page directive) bool { return slices.Contains(page.words, "413") }
	return slices.ContainsFunc(l.all("error_page"), ofBodyLimit) ||
		len(pages) > 0 && slices.ContainsFunc([]string{"auth_request", "auth_basic", "limit_req", "limit_conn"}, guards)
}

// namedLocation finds the location @name.
func (s *site) namedLocation(name string) (to location, found bool) {
	for _, d := range s.all("location") {
		if to = (location{directive: d, path: d.arg(1)}); to.named() && to.path == name {
			return to, true
		}
	}
	return to, false
}

// serveNamed serves requests by the location @name.
func (s *site) serveNamed(name string, when draft.Cond) (rules []draft.Rule, found bool) {
	to, found := s.namedLocation(name)
	if !found {
		return nil, false
	}
	apart := s.apart
	s.apart = true // Its own address rules count, also where the server's have not been asked.
	rules = s.serve(to, when)
	if s.apart = apart; !ended(rules, when) {
		rules = append(rules, draft.Closed(place(to.directive), when))
	}
	return rules, true
}

func (l location) named() bool { return len(l.path) > 0 && l.path[0] == '@' }
