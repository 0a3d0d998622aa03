package haproxy

import (
	"maps"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// variables puts what a variable is set to in the place of the variable, where that is the same for all requests.
func (r *reader) variables(all []*section) {
	var set []line
	for _, s := range all {
		for _, l := range s.lines {
			if name, ok := assigned(l); ok {
				set = append(set, l)
				i := slices.IndexFunc(l.words, func(w string) bool { return strings.HasPrefix(w, "set-var(") })
				value := l.word(i + 1)
				if known, again := r.vars[name]; len(l.words) != i+2 || again && known != value {
					value = ""
				}
				r.vars[name] = value
			}
		}
	}
	if len(set) == 0 {
		return
	}
	r.checkVariables(all)
	for range 3 { // one may be set to another
		for _, s := range all {
			for _, l := range s.lines {
				for i, w := range l.words {
					if strings.Contains(w, "var(") && !strings.HasPrefix(w, "set-var") && !strings.HasPrefix(w, "unset-var") {
						l.words[i] = r.valued(w)
					}
				}
			}
		}
	}
}

// checkVariables follows the variables from each frontend into its backends.
func (r *reader) checkVariables(all []*section) {
	for _, s := range all {
		if s.kind == "backend" || !slices.ContainsFunc(s.lines, func(l line) bool { return l.word(0) == "bind" }) {
			continue
		}
		current := map[string]bool{}
		backends := r.followVariables(s, current)
		for _, b := range all {
			if b != s && b.kind != "frontend" && backends[b.name] {
				r.followVariables(b, maps.Clone(current))
			}
		}
	}
}

// followVariables finds the conditions of s on a variable that is not set, or no longer the same as
// its source. current has the other variables. It returns the backends of s.
func (r *reader) followVariables(s *section, current map[string]bool) map[string]bool {
	lines, acls, backends := slices.Clone(s.effective()), map[string]string{}, map[string]bool{}
	order := map[string]int{"acl": -2, "tcp-request": -1, "redirect": 1, "use_backend": 1, "http-response": 1}
	slices.SortStableFunc(lines, func(a, b line) int { return order[a.word(0)] - order[b.word(0)] })
	for _, l := range lines {
		switch l.word(0) {
		case "acl":
			acls[l.word(1)] += l.word(2)
		case "use_backend", "default_backend":
			backends[l.word(1)] = true
		}
		for name, source := range r.vars {
			stale := source != "" && !current[name] && slices.ContainsFunc(l.from(len(untilCondition(l.words))), func(w string) bool {
				return strings.Contains(w+acls[strings.TrimLeft(w, "!")], "var("+name+")")
			})
			switch {
			case stale && (guards(l) || excepts(l)):
				r.vars[name] = ""
			case stale && l.word(0) == "use_backend":
				r.note(l, draft.Decide, "the route compares "+source+" in the place of "+name+", and they may differ here", "check which route gets these requests")
			case alters(l, name, r.valued(source)):
				current[name] = false
			}
		}
		if name, ok := assigned(l); ok {
			current[name] = true
		}
	}
	return backends
}

// alters reports whether a rule changes a variable, or the fetch that it was set to.
func alters(l line, name, source string) bool {
	if l.word(0) != "http-request" {
		return false
	}
	switch _, part, _ := strings.Cut(l.word(1), "-"); part {
	case "header", "value":
		return strings.Contains(strings.ToLower(source), "hdr("+strings.ToLower(l.word(2))+")") ||
			strings.EqualFold(l.word(2), "Cookie") && strings.Contains(source, "cook(")
	case "path", "pathq", "uri", "query":
		ofPath := strings.HasPrefix(source, "path") || strings.HasPrefix(source, "base") || source == "url"
		ofQuery := strings.HasPrefix(source, "url") || strings.HasPrefix(source, "query") || strings.HasPrefix(source, "pathq")
		return ofPath && part != "query" || ofQuery && part != "path"
	default:
		return part == "var("+name+")" || part == "var-fmt("+name+")"
	}
}

func (r *reader) valued(w string) string {
	if !strings.Contains(w, "var(") {
		return w
	}
	for name, value := range r.vars {
		if value != "" {
			w = strings.ReplaceAll(w, "var("+name+")", value)
		}
	}
	return w
}

// assigned is the variable that a rule sets.
func assigned(l line) (name string, ok bool) {
	if !slices.Contains([]string{"http-request", "tcp-request"}, l.words[0]) {
		return "", false
	}
	for _, w := range l.words[1:min(3, len(l.words))] {
		if name, is := strings.CutPrefix(w, "set-var("); is {
			name, _, _ = strings.Cut(strings.TrimSuffix(name, ")"), ",")
			return name, true
		}
	}
	return "", false
}
