package nginx

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"

	"github.com/skeinlb/skein/importer/draft"
)

// replaced is what becomes of addresses and of cookies in the answers of servers: `proxy_redirect`, `proxy_cookie_path` and `proxy_cookie_domain`.
func (s *site) replaced(l location) (all []draft.Replacement) {
	all = s.writtenRedirects(l)
	paths := s.nearest(l, "proxy_cookie_path")
	for i, d := range paths {
		if slices.ContainsFunc(paths[:i], func(o directive) bool { return strings.HasPrefix(o.arg(2), d.arg(1)) }) {
			s.r.note(d, draft.Changed, "it also applies to the result of an earlier `proxy_cookie_path`", "")
		}
	}
	for _, d := range paths {
		to, attributes, _ := strings.Cut(d.arg(2), ";")
		if b, rest := draft.Cookies(nil, strings.Split(attributes, ";")); d.arg(1) != "off" && (to != d.arg(1) || b == nil || len(rest) > 0) {
			if d.words = slices.Clone(d.words); b != nil && len(rest) == 0 {
				d.words[2] = to
			}
			all = s.replacement(all, d, "Set-Cookie", "(; *path=)", "")
		}
	}
	for _, d := range s.nearest(l, "proxy_cookie_domain") {
		if len(d.words) > 2 {
			d.words = []string{d.name(), strings.TrimPrefix(d.arg(1), "."), d.arg(2)} // nginx ignores that dot.
			all = s.replacement(all, d, "Set-Cookie", `(; *domain=)\.?`, "(;|$)")
		}
	}
	return all
}

// replacement has the second word of d in the place of the first, which may be an expression, behind what before matches and in front of what after does.
func (s *site) replacement(all []draft.Replacement, d directive, header, before, after string) []draft.Replacement {
	search, is := strings.CutPrefix(d.arg(1), "~")
	search = strings.TrimPrefix(search, "*")
	if !is {
		search = regexp.QuoteMeta(search)
	}
	shift := strings.Count(before, "(") // groups of the expression come behind that
	switch {
	case shift > 0 && is:
		search, after = inAttribute(search), "(;|$)"
	case is:
		before, search = "", draft.Whole(search) // nginx replaces all of the value.
		if strings.HasPrefix(d.arg(1), "~*") {
			before = "(?i)"
		}
	}
	expr, ok := draft.Expression(before + search + after)
	to, err := s.template(d.arg(2))
	if !ok || err != nil || strings.Contains(search, "$") && !is {
		s.r.note(d, draft.Decide, "skein cannot replace this", "write `replace` in `response_headers`")
		return all
	}
	if shift > 0 {
		for i := range to {
			to[i].Plain = group().ReplaceAllStringFunc(to[i].Plain, func(g string) string { return "$" + string(g[1]+1) })
		}
		to = append(draft.Text{{Plain: "$1"}}, to...)
		expr = "(?i)" + expr
	}
	if after != "" {
		n := regexp.MustCompile(expr).NumSubexp()
		to = append(to, draft.Piece{Plain: "$" + string(rune('0'+n))})
	}
	return append(all, draft.Replacement{Name: header, Expr: expr, With: to})
}

// inAttribute returns an expression that matches the whole value of a cookie's attribute in which
// expr finds something, and never what follows the value.
func inAttribute(expr string) string {
	converted, _ := draft.Expression(expr)
	tree, err := syntax.Parse(converted, syntax.Perl)
	if err != nil {
		return expr
	}
	var confine func(*syntax.Regexp)
	confine = func(re *syntax.Regexp) {
		if re.Op == syntax.OpAnyChar || re.Op == syntax.OpAnyCharNotNL {
			re.Op, re.Rune = syntax.OpCharClass, []rune{0, unicode.MaxRune}
		}
		if re.Op == syntax.OpCharClass {
			var kept []rune
			for r := range slices.Chunk(re.Rune, 2) {
				if r[0] < ';' {
					kept = append(kept, r[0], min(r[1], ';'-1))
				}
				if r[1] > ';' {
					kept = append(kept, max(r[0], ';'+1), r[1])
				}
			}
			re.Rune = kept
		}
		for _, sub := range re.Sub {
			confine(sub)
		}
	}
	confine(tree)
	all := []*syntax.Regexp{tree}
	if tree.Op == syntax.OpAlternate {
		all = tree.Sub
	}
	var texts []string
	for _, re := range all {
		before, after := "[^;]*?", "[^;]*"
		if re.Op == syntax.OpConcat && re.Sub[0].Op == syntax.OpBeginText {
			before, re.Sub = "", re.Sub[1:]
		}
		if n := len(re.Sub) - 1; re.Op == syntax.OpConcat && re.Sub[n].Op == syntax.OpEndText {
			after, re.Sub = "", re.Sub[:n]
		}
		texts = append(texts, before+re.String()+after)
	}
	return "(?:" + strings.Join(texts, "|") + ")"
}

// cookies are the attributes that servers' cookies get: by `proxy_cookie_flags`, and by a path that has them behind it, as was done before there was that.
func (s *site) cookies(l location) (all []*draft.Block) {
	for _, d := range s.nearest(l, "proxy_cookie_path") {
		_, attributes, _ := strings.Cut(d.arg(2), ";")
		if b, rest := draft.Cookies(nil, strings.Split(attributes, ";")); b != nil && len(rest) == 0 {
			all = append(all, b)
		}
	}
	flags := s.nearest(l, "proxy_cookie_flags")
	for _, d := range flags {
		var names []string
		switch name := d.arg(1); {
		case name == "off":
			continue
		case name == "~" || name == "~.*":
		case strings.HasPrefix(name, "~"):
			s.r.note(d, draft.Decide, "skein selects cookies only by their exact names", "write `server_cookies` with `names`")
			continue
		default:
			names = []string{name}
		}
		if b, rest := draft.Cookies(names, d.words[min(2, len(d.words)):]); len(rest) > 0 {
			s.r.note(d, draft.Decide, "skein cannot set "+strings.Join(rest, " "), "write `server_cookies`")
		} else if b != nil {
			all = append(all, b)
		}
	}
	if len(flags) > 1 && len(all) > 1 && slices.ContainsFunc(all, func(b *draft.Block) bool { return b.Items[0].Word != "names" }) {
		s.r.note(flags[0], draft.Changed, "all matching lines apply to a cookie, not only the first", "")
	}
	return all
}
