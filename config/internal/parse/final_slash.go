package parse

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/internal/base/finalslash"
	"github.com/skeinlb/skein/internal/config"
)

// namesWithoutSlash yields examples such as "/users/5" for the expressions of r that demand a final
// slash after a whole class of names. Only the slash keeps r from matching them.
func namesWithoutSlash(r *config.Route) iter.Seq[string] {
	return func(yield func(string) bool) {
		for one := range r.When.Comparisons() {
			if one.Op != config.Matches || one.Left.Field != config.FieldPath && one.Left.Field != config.FieldURI {
				continue
			}
			for _, example := range examplesOf(&config.Route{When: one}, config.FieldPath, nil) {
				path, slashed := strings.CutSuffix("/"+strings.TrimPrefix(example, "/"), "/")
				if !slashed || path == "" || (exampleRequest{path: path}).matches(r) != never {
					continue
				}
				withSlash := func(c *config.Cond) certainty { // The raw path has no other reading.
					if c.Left.Field == config.FieldRawPath {
						return compareText(c, path)
					}
					return exampleRequest{path: path + "/"}.compare(c)
				}
				covered := evaluate(r.When, withSlash) != never &&
					finalslash.ScopeOf([]byte(path), one.Regex.Match) == finalslash.SomeNames
				if covered && !yield(path) {
					return
				}
			}
		}
	}
}

const finalSlashHint = `if %s, write "/?" for the final slash; otherwise add && matches(raw_path, "/$")`

// finalSlash warns of an access rule that also covers a class of names without their slash, which
// may be other pages.
func (c *ruleCheck) finalSlash(r *config.Route, restricts func(path string) bool) {
	for path := range namesWithoutSlash(r) {
		if restricts(path) {
			c.p.Warnf(c.p.ranges[r], fmt.Sprintf(finalSlashHint, "that is meant"),
				"%s also applies to paths such as %q, because many servers ignore a final slash", c.p.Config.DescribeRoute(c.frontend.Name, r), path)
			return
		}
	}
}

// openWithoutSlash refuses a route that turns some clients away without being an access rule, as a
// redirect to a login does. Such a route does not cover a class of names without their slash.
func (c *ruleCheck) openWithoutSlash(r *config.Route) {
	hides := r.Respond != nil && r.Respond.Status >= 300 && !finalslash.Protects(r.Respond.Status)
	turnsAway := hides || r.Redirect != nil || r.Drop != config.Answered
	if !turnsAway || !config.IsPersonal(r) {
		return
	}
	for path := range namesWithoutSlash(r) {
		if own := c.firstRoute(r, path, always); own.Respond == nil && own.Redirect == nil && own.Drop == config.Answered {
			c.p.never(c.p.ranges[r], fmt.Sprintf(finalSlashHint, "it protects these pages"),
				"%s does not apply to paths such as %q, although many servers ignore a final slash", c.p.Config.DescribeRoute(c.frontend.Name, r), path)
			return
		}
	}
}

// restricts reports whether r demands more of clients than the route that takes path.
func (c *ruleCheck) restricts(r *config.Route, path string) bool {
	if r.Respond != nil {
		return finalslash.Protects(r.Respond.Status)
	}
	if r.Redirect != nil || r.Drop != config.Answered {
		return false
	}
	own := c.firstRoute(r, path, perhaps)
	login := r.Auth != "" && r.Auth != expand.NoUsers && r.Auth != own.Auth
	limit := slices.ContainsFunc(r.Limits, func(name string) bool { return !slices.Contains(own.Limits, name) })
	return login || limit || r.NeedsCertificate && !own.NeedsCertificate
}

// firstRoute returns the first route beside r that matches path at least so certainly. It returns
// an empty route if there is none.
func (c *ruleCheck) firstRoute(r *config.Route, path string, least certainty) *config.Route {
	for _, o := range c.frontend.Routes {
		if o.Site == r.Site && (exampleRequest{path: path}).matches(o) >= least {
			return o
		}
	}
	return &config.Route{}
}
