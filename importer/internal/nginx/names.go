package nginx

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// Kinds of names of a server, in the order in which nginx looks for them.
const (
	whole       = iota
	starInFront // the longest first
	starBehind  // the same
	byExpression
)

// capital matches an expression with a capital letter that is no part of its syntax.
var capital = draft.Pattern(`[^\\?][A-Z]`)

func kindOf(name string) int {
	switch {
	case strings.HasPrefix(name, "~"):
		return byExpression
	case strings.HasPrefix(name, "*."), strings.HasPrefix(name, "."):
		return starInFront
	case strings.HasSuffix(name, ".*"):
		return starBehind
	}
	return whole
}

// covers reports whether a name of one server takes requests that another one's is for.
func covers(name, other string) bool {
	if kindOf(name) == starBehind && kindOf(other) == starInFront {
		return true // Some name has this beginning and that end.
	}
	if kindOf(name) == byExpression && kindOf(other) != whole {
		return true
	}
	other = strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(other), "*"), ".")
	switch kindOf(name) {
	case starInFront:
		return strings.HasSuffix("."+other, strings.ToLower(strings.TrimPrefix(name, "*")))
	case starBehind:
		return strings.HasPrefix(other, strings.ToLower(strings.TrimSuffix(name, "*")))
	case byExpression:
		expr, ok := draft.Expression(name[1:])
		return !ok || regexp.MustCompile("(?i)"+expr).MatchString(other)
	}
	return false
}

// byNames are servers in the order in which their names are looked for, of which routes have only their own. Where names of several kinds cross those of
// other servers, a server is there once for each kind and length. The one for unknown names is among them only if others would take what it has a name for.
func byNames(sites []*site, rest int) (all []*site) {
	crosses := func(s *site, turned bool) bool {
		if !turned && !slices.ContainsFunc(s.names, func(name string) bool { return kindOf(name) != whole }) {
			return false
		}
		return slices.ContainsFunc(sites, func(o *site) bool {
			return o != s && slices.ContainsFunc(o.names, func(other string) bool {
				return slices.ContainsFunc(s.names, func(name string) bool {
					if turned {
						return covers(other, name) || name != "_" && name != "" && strings.EqualFold(other, name)
					}
					return covers(name, other)
				})
			})
		})
	}
	type part struct {
		*site
		kind, length int
	}
	var parts []part
	for i, s := range sites {
		if !crosses(s, false) {
			if i != rest || crosses(s, true) {
				parts = append(parts, part{s, whole, 0})
			}
			continue
		}
		from := len(parts)
		add := func(name string) {
			kind, labels := kindOf(name), 0
			if kind == starInFront || kind == starBehind {
				labels = strings.Count(name, ".")
			}
			at := slices.IndexFunc(parts[from:], func(p part) bool { return p.kind == kind && p.length == labels })
			if at < 0 {
				one := *s
				one.names = nil
				at, parts = len(parts)-from, append(parts, part{&one, kind, labels})
			}
			parts[from+at].names = append(parts[from+at].names, name)
		}
		for _, name := range s.names {
			if strings.HasPrefix(name, ".") {
				add(name[1:])
				name = "*" + name
			}
			add(name)
		}
	}
	slices.SortStableFunc(parts, func(a, b part) int {
		if a.kind != b.kind {
			return a.kind - b.kind
		}
		if a.kind == starInFront || a.kind == starBehind {
			return b.length - a.length
		}
		return 0
	})
	for _, p := range parts {
		all = append(all, p.site)
	}
	return all
}

// describe returns what a file of its own needs to know of s. That file has the name of the
// original's, or else that of the first host.
func (s *site) describe(isDefault bool) draft.Site {
	d := draft.Site{Name: strings.TrimSuffix(path.Base(s.file), ".conf"), Certificates: s.certs, Default: isDefault}
	d.Above = slices.Concat(s.above, s.comments())
	for _, name := range s.names {
		if name = strings.ToLower(name); strings.HasPrefix(name, ".") {
			d.Hosts = append(d.Hosts, name[1:])
			name = "*" + name
		}
		d.Hosts = append(d.Hosts, name)
	}
	if s.file == s.around.file && len(d.Hosts) > 0 {
		d.Name = strings.TrimLeft(d.Hosts[0], "*._")
	}
	d.Name = draft.Name(cmp.Or(d.Name, "default"))
	return d
}
