package nginx

import (
	"regexp"
	"slices"

	"github.com/skeinlb/skein/internal/importer/draft"
)

// maxCases bounds the routes into which the values of maps split one location.
const maxCases = 32

// valued are the directives in which a location may use the value of a map.
var valued = []string{"proxy_pass", "add_header", "proxy_set_header", "expires", "root", "return"}

var variableUse = regexp.MustCompile(`\$(?:\w+|\{\w+\})`)

// byCases serves a location that uses the variable of a map once for each value of the map.
func (s *site) byCases(l location, when draft.Cond) (rules []draft.Rule, is bool) {
	l.inner = slices.Clone(l.inner)
	for _, name := range []string{"add_header", "proxy_set_header", "expires"} {
		if len(l.all(name)) == 0 {
			l.inner = append(l.inner, s.nearest(l, name)...)
		}
	}
	name := s.mapUsed(l)
	if name == "" {
		return nil, false
	}
	values := valuesOf(s.r.maps["$"+name])
	if l.cases = max(l.cases, 1) * max(len(values), 2); l.cases > maxCases {
		return nil, false
	}
	for i, value := range values {
		c := draft.Always
		if i < len(values)-1 {
			c, _ = s.r.mapped(name, func(v string) bool { return v == value })
		}
		one := l
		one.inner = withValue(l.inner, name, value)
		c = draft.And(when, c)
		if rules = append(rules, s.serve(one, c)...); !ended(rules, c) {
			rules = append(rules, draft.Closed(place(l.directive), c))
		}
	}
	return rules, true
}

// mapUsed returns the first variable in l that a map sets by conditions which skein has.
func (s *site) mapUsed(l location) string {
	for _, d := range l.inner {
		if !slices.Contains(valued, d.name()) || d.name() == "proxy_pass" && s.r.table(d) != nil ||
			d.name() == "proxy_set_header" && draft.Controlled(d.arg(1)) {
			continue
		}
		for _, use := range variableUse.FindAllString(d.args(), -1) {
			name, _ := variable(use[1:])
			if _, ok := s.r.mapped(name, func(string) bool { return true }); ok {
				return name
			}
		}
	}
	return ""
}

// valuesOf returns the different values of a map, with its default last.
func valuesOf(m directive) (values []string) {
	otherwise := m.last("default").arg(1)
	seen := map[string]bool{otherwise: true}
	for _, e := range m.inner {
		if len(e.words) == 2 && !seen[e.arg(1)] {
			values, seen[e.arg(1)] = append(values, e.arg(1)), true
		}
	}
	return append(values, otherwise)
}

// withValue returns the directives with a value in the place of a variable.
func withValue(all []directive, name, value string) []directive {
	all = slices.Clone(all)
	for i, d := range all {
		if !slices.Contains(valued, d.name()) {
			continue
		}
		all[i].words = slices.Clone(d.words)
		for j, word := range d.words {
			all[i].words[j] = variableUse.ReplaceAllStringFunc(word, func(use string) string {
				if used, _ := variable(use[1:]); used == name {
					return value
				}
				return use
			})
		}
	}
	return all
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
		for _, d := range s.all("location") {
			to := location{directive: d, path: d.arg(1)}
			if !to.named() || to.path != page.words[n-1] {
				continue
			}
			s.r.done[place(page)] = s.r.done[place(page)] || n == 4
			apart := s.apart
			s.apart = true // Its own address rules count, also where the server's have not been asked.
			rules = s.serve(to, when)
			s.apart = apart
			if !ended(rules, when) {
				rules = append(rules, draft.Closed(place(d), when))
			}
			return rules, true
		}
	}
	return nil, false
}

func (l location) named() bool { return len(l.path) > 0 && l.path[0] == '@' }
