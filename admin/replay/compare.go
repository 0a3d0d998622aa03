package replay

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/sample"
)

// verdict is how a change affects one request. The zero value means not at all.
type verdict struct {
	kind        document.EffectKind
	what, cause string
	name        string // A harmful one can be accepted by it.
}

// compare returns how the outcomes of a request differ. e has the status that it got.
func (c *Change) compare(was, is *outcome, e *sample.Entry) (v verdict) {
	v.kind, v.what = c.difference(was, is, e)
	if v.kind != "" && !was.unsure && !is.unsure {
		v.cause = c.cause(was, is)
	}
	if v.kind.Harmful() {
		v.name = v.kind.Of(c.subject(v.kind, was, is))
	}
	return v
}

// difference is the only place that decides whether a change harms a request.
func (c *Change) difference(was, is *outcome, e *sample.Entry) (_ document.EffectKind, what string) {
	lost := slices.ContainsFunc(was.logins, func(l string) bool { return !slices.Contains(is.logins, l) })
	added := slices.ContainsFunc(is.logins, func(l string) bool { return !slices.Contains(was.logins, l) })
	failedAnyway := e.Status >= 400 // A request that got an error was not served.
	sentAway := was.status/100 == 3 && is.status < 300 && reads(was.route, config.FieldClient, config.FieldCertificate)
	switch {
	case was.unsure || is.unsure:
		return document.EffectUnknown, "unknown: the route depends on something that the sample lacks"
	case is.loops && !was.loops:
		return document.EffectLoop, "would enter a redirect loop"
	case was.refused && is.refused:
		return "", ""
	case is.refused && failedAnyway:
		return document.EffectResponse, "currently get another error; would " + is.gets()
	case is.refused && c.blocks(was, is, was.entry):
		return document.EffectBlocked, "would be blocked, and " + is.gets()
	case is.refused:
		return document.EffectRefused, "are currently served; would " + is.gets()
	case was.refused, sentAway:
		kind := c.opening(was, is, was.entry)
		if kind == document.EffectNew {
			return kind, "currently match no site; would be served"
		}
		return kind, "currently " + was.gets() + "; would be allowed"
	case lost && !added && c.exposes(was, is):
		return document.EffectLoginLost, "would no longer require authentication"
	case was.certificate && !is.certificate && c.exposes(was, is):
		return document.EffectLoginLost, "would no longer need a client certificate"
	case added && !is.credentials && failedAnyway:
		return document.EffectResponse, "currently get an error; would require authentication"
	case added && !is.credentials && was.logins == nil:
		return document.EffectRefused, "are currently public; would require authentication"
	case c.breaksByRedirect(was, is, int(e.Status)):
		return document.EffectRefused, "would " + is.gets() + ", " + is.brokenBy(is.status)
	case added:
		return document.EffectUnknown, "unknown: their credentials would be checked by another authentication method"
	case is.status != 0 && (is.status != was.status || is.location != was.location || lost):
		return document.EffectResponse, "would " + is.gets() + " from skein"
	case is.backend != was.backend && was.backend == "":
		return document.EffectBackend, fmt.Sprintf("currently %s; would go to backend %s", was.gets(), is.quotedBackends())
	case is.backend != was.backend:
		return document.EffectBackend, fmt.Sprintf("would go to backend %s, not %s", is.quotedBackends(), was.quotedBackends())
	case is.target != was.target:
		return document.EffectRewritten, "would reach their server with another host or path"
	}
	return "", ""
}

// subject returns what a finding is named after. That depends only on the revisions, so a name from
// a plan without traffic also fits the requests of the sample.
func (c *Change) subject(kind document.EffectKind, was, is *outcome) string {
	if r := lostLogin(was, is); r != nil && kind == document.EffectLoginLost {
		return r.Name
	}
	o := is // An exception from a rule for a whole site is named after the route that makes it.
	if kind == document.EffectRefused || kind == document.EffectClosed || was.route != nil && !takesAll(was.route) {
		o = was
	}
	switch r := o.route; {
	case kind == document.EffectLoop:
		return o.host
	case r == nil, is.front == nil, was.denied || is.denied:
		return o.front.Name
	case r.Map != "":
		return o.front.Name + "/" + r.Name + "/" + cmp.Or(o.backend, "none")
	case r.Site == nil:
		return o.front.Name + "/" + r.Name
	case !c.after.sites[r.Site.Name]:
		return r.Site.Name
	}
	return o.route.Name
}

// cause names the part of the new revision that makes the difference.
func (c *Change) cause(was, is *outcome) string {
	at := func(r *config.Route) string {
		return c.after.config.DescribeRoute(is.front.Name, r) + ", " + c.after.config.Where(r.Pos)
	}
	switch {
	case is.front == nil:
		return fmt.Sprintf("frontend %q no longer listens there", was.front.Name)
	case is.denied != was.denied:
		return fmt.Sprintf("allow or deny of frontend %q", is.front.Name)
	case c.causeInRules(was, is) != "":
		return c.causeInRules(was, is)
	case is.route != nil && (was.route == nil || was.route.Name == is.route.Name):
		return at(is.route)
	case was.route == nil:
		return fmt.Sprintf("frontend %q", is.front.Name)
	}
	switch former := c.after.routes[[2]string{is.front.Name, was.route.Name}]; {
	case former == nil && is.route != nil && c.before.routes[[2]string{was.front.Name, is.route.Name}] == nil:
		return at(is.route)
	case former == nil:
		return c.before.config.DescribeRoute(was.front.Name, was.route) + " is removed"
	case is.route != nil && c.after.order[is.route] < c.after.order[former]:
		return at(is.route)
	default:
		return at(former) + ", no longer matches"
	}
}
