package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// Imported backends have `rewrite_redirects = false`. So the replacements of this file are all that
// happens to the Location of a server.

// writtenRedirects converts the `proxy_redirect` lines that count for l.
func (s *site) writtenRedirects(l location) []draft.Replacement {
	lines := s.nearest(l, "proxy_redirect")
	var ofPaths, others []draft.Replacement
	for _, d := range lines {
		switch {
		case d.arg(1) == "off":
			return nil
		case d.arg(1) == "default":
			others = append(others, l.defaultRedirect()...)
		case strings.HasPrefix(d.arg(1), "/") && strings.HasPrefix(d.arg(2), "/"):
			ofPaths = s.replacement(ofPaths, d, "Location", "^", "")
		default:
			others = s.replacement(others, d, "Location", "^", "")
		}
	}
	// nginx stops at the first match, and skein goes on. The lines for paths come first, so that
	// they do not see the paths that the others make of URLs.
	all := append(ofPaths, others...)
	for i, later := range all {
		re, err := regexp.Compile(later.Expr)
		if err == nil && slices.ContainsFunc(all[:i], func(r draft.Replacement) bool {
			made, known := r.With.Constant()
			return !known || re.MatchString(made)
		}) {
			s.r.note(lines[0], draft.Changed, "further `proxy_redirect` lines also apply to the result of the first that matches", "")
		}
	}
	return all
}

// impliedRedirect returns what nginx does in a location without `proxy_redirect`.
func (s *site) impliedRedirect(l location) []draft.Replacement {
	if s.nearest(l, "proxy_redirect") != nil {
		return nil
	}
	all := l.defaultRedirect()
	for i := range all {
		all[i].Implied = true
	}
	return all
}

// defaultRedirect puts the path of l in the place of the URL of its `proxy_pass`. nginx has no such
// rule for a URL with variables, and no server names a unix socket.
func (l location) defaultRedirect() []draft.Replacement {
	pass := l.last("proxy_pass")
	from, to := pass.arg(1), l.path
	if from == "" || strings.Contains(from+pass.written, "$") || strings.Contains(from, "://unix:") {
		return nil
	}
	if !passWithURI().MatchString(from) {
		from, to = from+"/", "/"
	}
	expr := "^" + regexp.QuoteMeta(from)
	if to == "/" {
		expr += `[/\\]*` // With a second slash, the path would name a host.
	}
	return []draft.Replacement{{Name: "Location", Expr: expr, With: draft.Plain(to)}}
}

// withImplied returns h with the implied replacements of a location that gets some of its requests.
func withImplied(h, other draft.Headers) draft.Headers {
	for _, r := range other.Replace {
		if r.Implied && !slices.ContainsFunc(h.Replace, func(o draft.Replacement) bool { return o.Expr == r.Expr }) {
			h.Replace = append(slices.Clip(h.Replace), r)
		}
	}
	return h
}

// withoutImplied returns the part of h that the file has written.
func withoutImplied(h draft.Headers) draft.Headers {
	h.Replace = slices.DeleteFunc(slices.Clone(h.Replace), func(r draft.Replacement) bool { return r.Implied })
	return h
}
