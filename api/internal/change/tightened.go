package change

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
	model "github.com/skeinlb/skein/internal/config"
)

// Tightened names the logins, limits and client certificates with which next may refuse a client
// that old admits. Derived requests cannot show these, because they have no credentials and no
// rate. A setting whose effect is unknown counts as tighter. The names have no values, because a
// viewer may read them in the history.
func Tightened(old, next *config.Config) (all []string) {
	add := func(is bool, format, name string) {
		if is {
			all = append(all, fmt.Sprintf(format, name))
		}
	}
	for _, is := range next.Userlists {
		was := old.Userlist(is.Name)
		add(was != nil && !includes(is.Users, was.Users), "a removed user or password of userlist %q", is.Name)
	}
	for _, is := range next.JWTs {
		was := find(old.JWTs, func(j *config.JWT) bool { return j.Name == is.Name })
		add(was != nil && tighterJWT(was, is), "the new keys or demands of jwt %q", is.Name)
	}
	for _, is := range next.ForwardAuths {
		was := find(old.ForwardAuths, func(a *config.ForwardAuth) bool { return a.Name == is.Name })
		add(was != nil && was.URL != is.URL, "the new url of forward_auth %q", is.Name)
	}
	wider := widerLimits(old, next)
	for _, is := range next.Limits {
		was := find(old.Limits, func(l *config.Limit) bool { return l.Name == is.Name })
		add(!is.DryRun && (wider[is.Name] || was != nil && tighterLimit(*was, *is)), "the tighter limit %q", is.Name)
	}
	for _, is := range next.Frontends {
		was := find(old.Frontends, func(f *config.Frontend) bool { return f.Name == is.Name })
		before, after := clientCertificates(was), clientCertificates(is)
		changed := before != nil && after != nil && (before.CA != after.CA || after.Revoked != "" && before.Revoked != after.Revoked)
		add(changed, "the new CA or revocations for the clients of frontend %q", is.Name)
	}
	return all
}

func find[T any](all []*T, is func(*T) bool) *T {
	if i := slices.IndexFunc(all, is); i >= 0 {
		return all[i]
	}
	return nil
}

// includes reports whether all has each element of some.
func includes[T comparable](all, some []T) bool {
	set := make(map[T]bool, len(all))
	for _, one := range all {
		set[one] = true
	}
	return !slices.ContainsFunc(some, func(one T) bool { return !set[one] })
}

func clientCertificates(f *config.Frontend) *config.ClientCertificates {
	if f == nil || f.TLS == nil {
		return nil
	}
	return f.TLS.Clients
}

func tighterJWT(was, is *config.JWT) bool {
	sameKeys := was.Issuer == is.Issuer && was.JWKSURL == is.JWKSURL && was.Key == is.Key
	// Without audiences, a token must name none.
	sameAudiences := includes(is.Audiences, was.Audiences) && (len(was.Audiences) > 0 || len(is.Audiences) == 0)
	return !sameKeys || !sameAudiences || !includes(is.Algorithms, was.Algorithms) || !includes(was.Require, is.Require)
}

func tighterLimit(was, is config.Limit) bool {
	lower := func(was, is float64) bool { return is > 0 && (was == 0 || is < was) } // 0 is no bound.
	perSecond := func(r config.Rate) float64 { return float64(r.Count) / max(r.Per.Seconds(), 1) }
	countsOthers := was.Key != is.Key || !reflect.DeepEqual(was.More, is.More) || was.IPv6Prefix > is.IPv6Prefix ||
		condition(was.When) != condition(is.When) || !was.AnyStatus && is.AnyStatus
	return was.DryRun || countsOthers || is.Ban > was.Ban || is.Burst < was.Burst && is.Rate.Count > 0 ||
		lower(perSecond(was.Rate), perSecond(is.Rate)) ||
		lower(float64(was.Connections), float64(is.Connections)) ||
		lower(float64(was.MaxRequests), float64(is.MaxRequests))
}

func condition(c *config.Cond) string {
	if c == nil {
		return ""
	}
	return c.String()
}

// limitUse is a place that names a limit. Without a limit it stands for the place itself.
type limitUse struct{ frontend, site, route, limit string }

// widerLimits returns the limits that next adds to a frontend, site or route of old, or that a new
// rule has there. A new site has no clients that they could shut out.
func widerLimits(old, next *config.Config) map[string]bool {
	had, wider := map[limitUse]bool{}, map[string]bool{}
	renamed := model.RenamesOf(old, next).Sites
	for _, use := range limitUses(old) {
		if name := renamed[use.site]; name != "" {
			use.site, use.route = name, strings.Replace(use.route, use.site, name, 1)
		}
		had[use] = true
	}
	for _, use := range limitUses(next) {
		place := limitUse{use.frontend, use.site, use.route, ""}
		if strings.HasPrefix(use.route, "rule:") {
			place.route = ""
		}
		wider[use.limit] = wider[use.limit] || !had[use] && had[place]
	}
	return wider
}

// limitUses lists the places of c. A site has the limits of all its routes.
func limitUses(c *config.Config) (all []limitUse) {
	for _, f := range c.Frontends {
		add := func(site, route string, limits []string) {
			all = append(all, limitUse{f.Name, site, route, ""})
			for _, limit := range limits {
				all = append(all, limitUse{f.Name, site, route, limit})
			}
		}
		addRoute := func(r *config.Route) {
			if r.Site == nil {
				add("", r.Name, r.Limits)
				return
			}
			add(r.Site.Name, r.Name, r.Limits)
			add(r.Site.Name, "", r.Limits)
		}
		add("", "", f.Limits)
		for _, r := range f.Routes {
			addRoute(r)
		}
		for _, r := range f.Rules {
			addRoute(&r.Route)
		}
	}
	return all
}
