package audit

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/config/internal/overlap"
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
			for _, example := range overlap.ExamplesOf(&config.Route{When: one}, config.FieldPath, nil) {
				path, slashed := strings.CutSuffix("/"+strings.TrimPrefix(example, "/"), "/")
				if !slashed || path == "" || (overlap.Request{Path: path}).Matches(r) != overlap.Never {
					continue
				}
				withSlash := func(c *config.Cond) overlap.Certainty { // The raw path has no other reading.
					if c.Left.Field == config.FieldRawPath {
						return overlap.CompareText(c, path)
					}
					return overlap.Request{Path: path + "/"}.Compare(c)
				}
				covered := overlap.Evaluate(r.When, withSlash) != overlap.Never &&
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
			c.a.Warnf(c.a.Ranges[r], fmt.Sprintf(finalSlashHint, "that is meant"),
				"%s also applies to paths such as %q, because many servers ignore a final slash", c.a.Config.DescribeRoute(c.frontend.Name, r), path)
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
		if own := c.firstRoute(r, path, overlap.Always); own.Respond == nil && own.Redirect == nil && own.Drop == config.Answered {
			c.a.Refuse(c.a.Ranges[r], fmt.Sprintf(finalSlashHint, "it protects these pages"),
				"%s does not apply to paths such as %q, although many servers ignore a final slash", c.a.Config.DescribeRoute(c.frontend.Name, r), path)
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
	own := c.firstRoute(r, path, overlap.Perhaps)
	login := r.Auth != "" && r.Auth != expand.NoUsers && r.Auth != own.Auth
	limit := slices.ContainsFunc(r.Limits, func(name string) bool { return !slices.Contains(own.Limits, name) })
	return login || limit || r.NeedsCertificate && !own.NeedsCertificate
}

// firstRoute returns the first route beside r that matches path at least so certainly. It returns
// an empty route if there is none.
func (c *ruleCheck) firstRoute(r *config.Route, path string, least overlap.Certainty) *config.Route {
	for _, o := range c.frontend.Routes {
		if o.Site == r.Site && (overlap.Request{Path: path}).Matches(o) >= least {
			return o
		}
	}
	return &config.Route{}
}
