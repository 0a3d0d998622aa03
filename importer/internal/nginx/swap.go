package nginx

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
	"github.com/skeinlb/skein/importer/standin"
)

// swap is a `rewrite` that replaces the first segments of a path and keeps the rest. The location
// of the new path then follows from the old one. Neither field has the final slash.
type swap struct {
	from string // It is an expression that matches a fixed number of segments.
	to   string
}

var (
	swappedFrom = draft.Pattern(`^\^((?:/(?:[\w-]|\\[.wd-]|\((?:\?:)?[\w|-]+\)|\[[\w-]+\]|\{[\d,]+\}|\+)+)*)(/\(\.[*+]\)|\(/\.\*\))\$?$`)
	swappedTo   = draft.Pattern(`^((?:/[\w.-]+)*)(/?)\$([1-9])$`)
)

func swapOf(w directive) (swap, bool) {
	target, _, _ := strings.Cut(w.arg(2), "?")
	from, to := swappedFrom().FindStringSubmatch(strings.ReplaceAll(w.arg(1), `\/`, "/")), swappedTo().FindStringSubmatch(target)
	re, err := regexp.Compile(w.arg(1))
	if from == nil || to == nil || err != nil || to[3] != strconv.Itoa(re.NumSubexp()) {
		return swap{}, false
	}
	return swap{from[1], to[1]}, (from[2][0] == '/') == (to[2] == "/")
}

// below returns the change for those paths whose new path begins with prefix, which it spells out.
func (w swap) below(prefix string) *onward {
	expr := "^" + w.from + regexp.QuoteMeta(strings.TrimPrefix(prefix, w.to)) + "(.*)$"
	return &onward{expr, draft.Plain(prefix + "$" + strconv.Itoa(regexp.MustCompile(expr).NumSubexp()))}
}

// replacedPrefix returns the beginning of paths that l's `alias` or `proxy_pass` replaces, if any.
func (l location) replacedPrefix() string {
	if base := orElse(l.alias, l.path); l.last("alias").name() != "" && base != "/" && l.how != "=" && (l.alias != "" || !l.byExpression()) {
		return strings.TrimSuffix(base, "/") + "/"
	}
	_, to, _ := strings.Cut(l.last("proxy_pass").arg(1), "://")
	if socket, is := strings.CutPrefix(to, "unix:"); is {
		_, to, _ = strings.Cut(socket, ":")
	}
	if _, uri, has := strings.Cut(to, "/"); has && !strings.ContainsAny(to, "$?") && "/"+uri != l.path && !l.byExpression() {
		return l.path
	}
	return ""
}

// before turns a condition on the new path into one on the client's path.
func (w swap) before(c draft.Cond) (_ draft.Cond, exact bool) {
	exact = true
	plain := regexp.QuoteMeta(w.from) == w.from
	return c.MapPaths(func(how, v string) draft.Cond {
		if how == "matches" {
			c, ok := w.matching(v)
			exact = exact && ok
			return c
		}
		rest, below := strings.CutPrefix(v, w.to+"/")
		switch {
		case how != "==" && strings.HasPrefix(w.to+"/", v):
			return draft.Always
		case !below:
			return draft.Never
		case how == "==" && plain:
			return draft.Equal("path", w.from+"/"+rest)
		case how == "==":
			return draft.Matches("path", "^"+w.from+"/"+regexp.QuoteMeta(rest)+"$")
		case plain:
			return draft.StartsWith("path", w.from+"/"+rest)
		}
		return draft.Matches("path", "^"+w.from+"/"+regexp.QuoteMeta(rest))
	}), exact
}

// matching is before for one expression. It is not exact if a match may begin in the new segments.
func (w swap) matching(expr string) (_ draft.Cond, exact bool) {
	body, folds := strings.CutPrefix(expr, "(?i)")
	open, to := "(?:", w.to
	if folds {
		open, to = "(?i:", strings.ToLower(to)
	}
	body, anchored := strings.CutPrefix(body, "^")
	tree, err := syntax.Parse(body, syntax.Perl)
	if err != nil || strings.Contains(strings.ReplaceAll(body, "[^", ""), "^") ||
		anchored && strings.Contains(inBrackets().ReplaceAllString(body, ""), "|") {
		return draft.Always, false
	}
	begins := func(text string) bool {
		return slices.ContainsFunc(beginnings(tree), func(b string) bool {
			if folds {
				b = strings.ToLower(b)
			}
			return strings.HasPrefix(b, text) || strings.HasPrefix(text, b)
		})
	}
	if !anchored {
		for i := range len(to) {
			if begins(to[i:] + "/") {
				return draft.Always, false
			}
		}
		between := ".*"
		if regexp.QuoteMeta(w.from) != w.from && !begins("/") { // It must not match in the old segments.
			between = "/.*"
		}
		return draft.Matches("path", "^"+w.from+between+open+body+")"), true
	}
	if !begins(to + "/") {
		return draft.Never, true
	}
	rest, cut := strings.CutPrefix(body, regexp.QuoteMeta(w.to))
	if !cut || w.to != "" && !strings.HasPrefix(rest, "/") {
		return draft.Always, false
	}
	return draft.Matches("path", "^"+w.from+open+rest+")"), true
}

var inBrackets = draft.Pattern(`\((?:[^()]|\([^()]*\))*\)`)

// beginnings returns texts of which each match of re begins with one. They may be empty.
func beginnings(re *syntax.Regexp) (all []string) {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase == 0 {
			return []string{string(re.Rune)}
		}
	case syntax.OpCapture, syntax.OpPlus, syntax.OpConcat:
		return beginnings(re.Sub[0])
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			all = append(all, beginnings(sub)...)
		}
		return all
	}
	return []string{""}
}

// swapped returns the locations of the new paths, in the order in which nginx tries them.
func (s *site) swapped(w swap) (all []landing, sure bool) {
	plain := slices.DeleteFunc(slices.Clone(s.found), func(l location) bool { return l.how != "" })
	slices.SortStableFunc(plain, func(a, b location) int { return strings.Compare(a.path, b.path) })
	for _, l := range s.found {
		when, ok := l.when()
		if l.how == "^~" {
			when = draft.And(when, notBelow(l.path, plain))
		}
		when, exact := w.before(when)
		if when.IsNever() {
			continue
		}
		if !ok || !exact {
			return nil, false
		}
		if all = append(all, landing{l, when}); when.IsAlways() {
			return all, true
		}
	}
	rest := location{directive: directive{words: []string{"location"}}, path: "/", rank: prefixed}
	return append(all, landing{rest, draft.Always}), true
}

// guarded reports whether a location has lines of its own that may refuse a request.
func (l location) guarded() bool {
	return slices.ContainsFunc(l.inner, func(d directive) bool {
		return slices.Contains(logins, d.name()) && d.arg(1) != "off" || refusing(d) ||
			slices.Contains([]string{"deny", "return", "limit_except", "limit_req", "include"}, d.name())
	})
}

// mayBecome reports whether the groups of expr can put a part of what re matches into the path to.
func mayBecome(expr, to string, re *regexp.Regexp) bool {
	tree, err := syntax.Parse(expr, syntax.Perl)
	if err != nil {
		return true
	}
	var parts []string
	for _, text := range standin.Examples(re.String()) {
		for i := range len(text) {
			for end := i + 1; end <= min(len(text), i+64); end++ {
				parts = append(parts, text[i:end], "x"+text[i:end], text[i:end]+"x")
			}
		}
	}
	var found func(*syntax.Regexp) bool
	found = func(g *syntax.Regexp) bool {
		if g.Op == syntax.OpCapture {
			takes := regexp.MustCompile("^" + g.String() + "$")
			for _, part := range parts {
				path := group().ReplaceAllString(strings.ReplaceAll(to, "$"+strconv.Itoa(g.Cap), part), "x")
				if takes.MatchString(part) && re.MatchString(path) {
					return true
				}
			}
		}
		return slices.ContainsFunc(g.Sub, found)
	}
	// A variable may have any value.
	return strings.Contains(group().ReplaceAllString(to, ""), "$") || found(tree)
}
