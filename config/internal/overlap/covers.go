package overlap

import (
	"slices"
	"strings"

	"github.com/skeinlb/skein/internal/config"
)

// Covers reports whether a takes every request that b takes, `when` aside. It may report false
// where that is true, but never the other way round.
func Covers(a, b *config.Route) bool {
	pairs := func(outer, inner []config.Pair) bool {
		return !slices.ContainsFunc(outer, func(o config.Pair) bool { return !slices.Contains(inner, o) })
	}
	equal := func(outer, inner string) bool { return outer == inner }
	return Within(a.Hosts, b.Hosts, config.HostCovers) && Within(a.Paths, b.Paths, PathCovers) && Within(a.Methods, b.Methods, equal) &&
		pairs(a.Headers, b.Headers) && pairs(a.Queries, b.Queries) && pairs(a.Cookies, b.Cookies)
}

// PathCovers reports whether the pattern outer matches every path that inner does.
func PathCovers(outer, inner string) bool {
	below, wild := strings.CutSuffix(outer, "/*")
	return outer == inner || wild && (inner == below || strings.HasPrefix(inner, below+"/"))
}

// Within reports whether everything that matches inner matches outer too. An empty list matches
// everything.
func Within(outer, inner []string, covers func(outer, inner string) bool) bool {
	return len(outer) == 0 || len(inner) > 0 && !slices.ContainsFunc(inner, func(i string) bool {
		return !slices.ContainsFunc(outer, func(o string) bool { return covers(o, i) })
	})
}
