package replay

import (
	"bytes"
	"net/http"
	"net/netip"
	"net/url"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/engine/admission"
	"github.com/skeinlb/skein/engine/sample"
)

// opening judges a request that is kept from a server today, and would not be refused. That is harm
// only if an access rule has kept it away, and the change does not name its client.
func (c *Change) opening(was, is *outcome, e *sample.Entry) document.EffectKind {
	if forwarded := is.method == ""; forwarded && was.vacant && was.front != nil {
		switch gates := c.gatesBefore(was, is); {
		case len(gates) == 0:
		case c.names(gates, c.after.passages[is.front.Name], is, e):
			return document.EffectAdmitted
		default:
			return document.EffectOpened
		}
	}
	switch {
	case was.front == nil, was.vacant && was.route == nil && was.status == 0:
		return document.EffectNew
	case c.before.banOf(was).IsValid() && !c.after.banOf(was).IsValid():
		return document.EffectAdmitted
	case was.denied && admitsByAddress(c.before.ruleOfFrontend(was.front.Name), c.after.ruleOfFrontend(is.front.Name), e.Peer):
		return document.EffectAdmitted
	case was.denied && is.status < 300:
		return document.EffectOpened
	case was.denied:
		return document.EffectResponse
	}
	rules := c.rulesAgainst(was, is)
	switch {
	case was.reason == admission.NeedsCertificate && c.exposes(was, is):
		return document.EffectOpened
	case rules == nil && was.vacant:
		return document.EffectNew
	case rules == nil, !c.exposes(was, is):
		return document.EffectResponse
	case c.admits(rules, was, is, e):
		return document.EffectAdmitted
	}
	return document.EffectOpened
}

// rulesAgainst returns the routes that keep a request from where it would go. It returns nil if the
// request fails for another reason: there is no such site, it is too large, or there is maintenance.
func (c *Change) rulesAgainst(was, is *outcome) (rules []*config.Route) {
	r := was.route
	switch {
	case was.reason != admission.Routed && was.reason != admission.Dropped, was.status >= 500, was.status == http.StatusGone:
		return nil
	case r == nil && !was.vacant, r != nil && serves(r):
		return nil
	}
	for _, gate := range c.before.rulesFor(was.front.Name, was.host).routes {
		if gate == r {
			break
		}
		if isGate(gate) && mayMatch(gate, was.path) && (gate.Map != "" || sameResponse(gate, is.route) || c.shareServers(gate.Backends(), is.backends)) {
			rules = append(rules, gate)
		}
	}
	forbids := was.status == http.StatusUnauthorized || was.status == http.StatusForbidden
	newPlace := is.route != nil && (is.route.Hosts != nil || !takesAll(is.route)) && c.before.routes[[2]string{was.front.Name, is.route.Name}] == nil
	if !was.vacant || forbids && !(r.Hosts == nil && (newPlace || is.route != nil && is.route.Map != "")) {
		rules = append(rules, r)
	}
	return rules
}

func sameResponse(old, next *config.Route) bool {
	return next != nil && old.Respond != nil && next.Respond != nil && serves(old) && (old.Name == next.Name || old.Respond.Body == next.Respond.Body)
}

// exposes reports whether a request would get something that the old revision has behind its rules.
// A redirect is nothing of the kind, nor is a response that the change itself brings, nor another
// site that the host now belongs to.
func (c *Change) exposes(was, is *outcome) bool {
	if is.status >= 300 || is.host == "" {
		return is.status < 300
	}
	old := c.before.rulesFor(was.front.Name, is.host)
	if is.status != 0 {
		return slices.ContainsFunc(old.routes, func(r *config.Route) bool { return sameResponse(r, is.route) })
	}
	forAllHosts := was.route != nil && was.route.Hosts == nil && was.route.Site == nil && !takesAll(was.route)
	return forAllHosts || old.pattern == c.after.rulesFor(is.front.Name, is.host).pattern || c.shareServers(old.backends(), is.backends)
}

// admits reports whether the rules stay, and the change names this client in them: by its network,
// by its proxy, or by a value that it sends.
func (c *Change) admits(rules []*config.Route, was, is *outcome, e *sample.Entry) bool {
	if was.client != is.client {
		return networkOf(e.Peer, c.after.listSets(c.after.fronts[is.front.Name].Trusted...)...).Bits() >= widestProxy
	}
	next := slices.DeleteFunc(c.after.rulesFor(is.front.Name, is.host).routes, func(r *config.Route) bool {
		old := c.before.routes[[2]string{was.front.Name, r.Name}]
		return old != nil && !slices.Contains(rules, old) || serves(r) && r != is.route || !mayMatch(r, is.path)
	})
	return c.names(rules, next, is, e)
}

// names reports whether next has the client's network or one of its values, and the old rules not.
func (c *Change) names(rules, next []*config.Route, is *outcome, e *sample.Entry) bool {
	if admitsByAddress(c.before.ruleOfRoutes(rules...), c.after.ruleOfRoutes(next...), is.client) {
		return true
	}
	had := admittedValues(rules)
	for operand, values := range admittedValues(next) {
		for _, v := range values {
			sent := bytes.Contains(e.Head, []byte(v)) || bytes.Contains(e.Head, []byte(url.QueryEscape(v))) || c.assumed.has(v)
			if v != "" && sent && had[operand] != nil && !slices.Contains(had[operand], v) {
				return true
			}
		}
	}
	return false
}

// admitsByAddress reports whether a change puts a client's network on an allow list, or takes it off
// a deny list. Removing all of deny does that only for single addresses that stand in the rule.
func admitsByAddress(old, next addressRule, client netip.Addr) bool {
	if banned := networkOf(client, old.deny...); banned.IsValid() && !networkOf(client, next.deny...).IsValid() {
		inRule := !slices.ContainsFunc(old.deny, func(s *addressSet) bool { return s.list != "" })
		return isNarrow(banned) && (next.deny != nil || inRule && isOneClient(banned))
	}
	return !networkOf(client, old.allow...).IsValid() && isNarrow(networkOf(client, next.allow...))
}

// admittedValues returns the keys, methods, countries and the like that some routes let in.
func admittedValues(routes []*config.Route) map[config.Operand][]string {
	all := map[config.Operand][]string{}
	for _, r := range routes {
		for c, admits := range comparisons(r) {
			if o := plainOperand(c.Left); admits && !slices.Contains([]config.Field{config.FieldClient, config.FieldHost, config.FieldPath}, o.Field) {
				all[o] = append(all[o], constantsOf(c)...)
			}
		}
	}
	return all
}
