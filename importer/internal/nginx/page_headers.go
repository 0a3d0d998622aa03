package nginx

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/importer/draft"
)

// offPages returns the stages that keep the caching headers of l from its error pages. nginx serves
// a page with the headers of the page's own location, so an outage is not cached like the files of l.
// h has the headers of the route. hasServers says that its errors may also be those of a server.
//
// Other headers stay, because a stage cannot tell a page from a server's error, which needs them.
func (s *site) offPages(l location, h draft.Headers, hasServers bool) (stages []draft.Stage) {
	for _, d := range s.nearest(l, "error_page") {
		e, ok := s.errorPage(l, d)
		to, _, found := s.pageLocation(e.target)
		if !ok || !found || e.answer != "" {
			continue
		}
		if hasServers && !s.intercepts(l) { // Only nginx's own errors get the page.
			e.statuses = slices.DeleteFunc(e.statuses, func(n string) bool { return n < "502" || n > "504" })
		}
		var page draft.Headers
		for _, name := range []string{"Cache-Control", "Expires"} {
			isCached := func(f draft.Field) bool {
				return f.Always && strings.EqualFold(f.Name, name) && !forbidsCaching().MatchString(f.Value.String())
			}
			ours, theirs := s.addedAlways(l, name), s.addedAlways(to, name)
			same := slices.EqualFunc(ours, theirs, func(a, b directive) bool { return a.arg(2) == b.arg(2) })
			if slices.ContainsFunc(h.Add, isCached) && !same {
				page.Remove, page.Add = append(page.Remove, name), append(page.Add, s.added(theirs)...)
			}
		}
		if page.Remove != nil && len(e.statuses) > 0 {
			stages = append(stages, draft.Stage{When: draft.Equal("status", e.statuses...), Headers: page.Always()})
		}
	}
	return stages
}

var forbidsCaching = draft.Pattern(`(?i)no-store|no-cache|max-age=0\b|^"(0|-1)"$`)

// addedAlways returns the lines that add a header to the errors of l.
func (s *site) addedAlways(l location, name string) []directive {
	return slices.DeleteFunc(slices.Clone(s.nearest(l, "add_header")), func(d directive) bool {
		return d.arg(3) != "always" || !strings.EqualFold(d.arg(1), name)
	})
}
