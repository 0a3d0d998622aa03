package audit

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/config/internal/overlap"
	"github.com/skeinlb/skein/config/internal/settings"
	"github.com/skeinlb/skein/internal/config"
)

// ruleCheck checks what the rules and routes of one frontend state together.
type ruleCheck struct {
	a        *Audit
	frontend *config.Frontend
	compared int // At maxRuleComparisons it compares no further pairs.
}

func (a *Audit) validateRules() {
	for _, f := range a.Config.Frontends {
		c := ruleCheck{a: a, frontend: f}
		for _, r := range f.Routes {
			c.finalSlash(r, func(path string) bool { return c.restricts(r, path) })
			c.openWithoutSlash(r)
			if r.Site == nil {
				continue
			}
			c.exactDirectory(r, a.guardsDirectory(r))
		}
		for i, r := range f.Rules {
			if r.Words() == nil {
				a.Warnf(a.Ranges[&r.Route], "a rule makes no exception from other rules; write that in their conditions, or delete it", "%s has no effect", r.Title)
			}
			c.exactDirectory(&r.Route, r.AsRoutes() != nil)
			c.finalSlash(&r.Route, func(string) bool { return r.Guards() })
			c.logins(r, f.Rules[:i])
			c.rivals(r, f.Rules[:i])
		}
	}
}

// guardsDirectory reports whether a route has a path with a final slash, and demands more of
// clients than its site does.
func (a *Audit) guardsDirectory(r *config.Route) bool {
	if !slices.ContainsFunc(r.Paths, func(path string) bool { return strings.HasSuffix(path, "/") }) {
		return false
	}
	s := a.Sites[slices.IndexFunc(a.Sites, func(s Site) bool { return s.Name == r.Site.Name })]
	refuses := r.Drop != config.Answered || r.Respond != nil && r.Respond.Status == 403
	return refuses || r.Auth != s.Auth && r.Auth != expand.NoUsers || r.NeedsCertificate && !s.NeedsCertificate
}

// exactDirectory refuses an access rule on a path like "/admin/". That is a prefix in nginx, so its
// author probably believes that it protects more, unless the rule also names a path below it.
func (c *ruleCheck) exactDirectory(r *config.Route, guards bool) {
	for _, path := range r.Paths {
		below := func(other string) bool { return other != path && strings.HasPrefix(other, path) }
		if guards && strings.HasSuffix(path, "/") && !slices.ContainsFunc(r.Paths, below) {
			c.a.Refuse(c.a.Ranges[r], fmt.Sprintf("write %q; for this path alone, use a name and when = path == %q", path+"*", path),
				"%s protects only %s itself, and nothing below it", c.a.Config.DescribeRoute(c.frontend.Name, r), path)
		}
	}
}

func (c *ruleCheck) sharedPath(a, b *config.Route, earlier []*config.Route) (string, bool) {
	c.compared++
	if c.compared > maxRuleComparisons {
		return "", false
	}
	return overlap.SharedPath(a, b, earlier)
}

// logins warns if some requests need the login of r and another one that excludes it.
func (c *ruleCheck) logins(r *config.Rule, earlier []*config.Rule) {
	if r.Auth == "" {
		return
	}
	f := c.frontend
	clashes := func(o *config.Route, auth string, before []*config.Route) bool {
		if auth == "" || !loginsExclude(c.a.Config, r.Auth, auth) {
			return false
		}
		path, found := c.sharedPath(&r.Route, o, before)
		if found {
			c.a.Warnf(c.a.Ranges[&r.Route], "authentication requirements are cumulative, and these read the same credentials; write both in rules whose conditions exclude each other",
				"no client can get %q: it requires the authentication %q of %s, and also %q", path, r.Auth, r.Title, auth)
		}
		return found
	}
	for _, o := range earlier {
		if (o.Site == nil || o.Site == r.Site) && clashes(&o.Route, o.Auth, nil) {
			return
		}
	}
	for i, o := range f.Routes {
		if (o.Site == nil || r.Covers(o.Site)) && clashes(o, cmp.Or(o.Auth, f.Auth), f.Routes[:i]) {
			return
		}
	}
	if r.Covers(nil) {
		clashes(&config.Route{}, f.Auth, f.Routes)
	}
}

// loginsExclude reports whether two values of auth read one credential, and none satisfies both.
func loginsExclude(c *config.Config, a, b string) bool {
	for _, one := range config.LoginNames(a) {
		for _, other := range config.LoginNames(b) {
			if one == other {
				return false
			}
			place, admitted := credentialOf(c, one)
			otherPlace, alsoAdmitted := credentialOf(c, other)
			if place == "" || place != otherPlace || len(config.Union(admitted, alsoAdmitted)) < len(admitted)+len(alsoAdmitted) {
				return false
			}
		}
	}
	return true
}

// credentialOf returns where a login finds its credential, and the users or issuers that it admits.
// The place is empty if it is unknown, or if the client has a choice.
func credentialOf(c *config.Config, login string) (place string, admitted []string) {
	for _, l := range c.Userlists {
		if l.Name == login {
			for _, u := range l.Users {
				admitted = append(admitted, "user "+u.Name)
			}
			return "authorization", admitted
		}
	}
	for _, j := range c.JWTs {
		switch {
		case j.Name != login:
		case j.Cookie == "":
			return strings.ToLower(cmp.Or(j.Header, "authorization")), []string{"issuer " + j.Issuer}
		case j.Header == "":
			return "cookie " + j.Cookie, []string{"issuer " + j.Issuer}
		}
	}
	return "", nil
}

// rivals refuses rules at the top of two files that set one value for the same request. Neither of
// them is the later one.
func (c *ruleCheck) rivals(r *config.Rule, earlier []*config.Rule) {
	if !r.AllSites {
		return
	}
	for _, o := range earlier {
		if o.Pos.File == r.Pos.File {
			continue
		}
		word := cmp.Or(sharedHeader(&r.RequestHeaders, &o.RequestHeaders), sharedHeader(&r.ResponseHeaders, &o.ResponseHeaders))
		if both := config.NotesOfRoute(&r.Route).Sets & config.NotesOfRoute(&o.Route).Sets; both != 0 {
			word = settings.SingleWords[bits.TrailingZeros8(uint8(both))]
		}
		if word == "" {
			continue
		}
		if path, found := c.sharedPath(&r.Route, &o.Route, nil); found {
			c.a.Refuse(c.a.Ranges[&r.Route], "write both in one file, where the later one wins",
				"%s and %s in %s both set %q for %q", r.Title, o.Title, c.a.Config.Where(o.Pos), word, path)
			return
		}
	}
}

// sharedHeader returns a header that both a and b set or remove, or "".
func sharedHeader(a, b *config.HeaderEdits) string {
	for _, name := range config.OverwrittenHeaders(a) {
		if slices.ContainsFunc(config.OverwrittenHeaders(b), func(o string) bool { return strings.EqualFold(name, o) }) {
			return name
		}
	}
	return ""
}
