package audit

import (
	"fmt"
	"slices"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/config/internal/overlap"
	"github.com/skeinlb/skein/internal/base/finalslash"
	"github.com/skeinlb/skein/internal/config"
)

// maxRuleComparisons bounds the pairs of a route and a later access rule that are compared in a site.
const maxRuleComparisons = 2000

// hiddenRules finds the routes of a site that take requests away from a later route's access rule
// or servers.
type hiddenRules struct {
	a        *Audit
	frontend *config.Frontend
	siteAuth string
	routes   []*config.Route
}

// validateHiddenRules warns once for each site, because its routes are the same on all frontends.
func (a *Audit) validateHiddenRules() {
	bySite := map[string]*hiddenRules{}
	for _, s := range a.Sites {
		bySite[s.Name] = &hiddenRules{a: a, siteAuth: s.Auth}
	}
	for _, f := range a.Config.Frontends {
		for _, r := range f.Routes {
			if r.Site == nil || r.Internal {
				continue
			}
			if h := bySite[r.Site.Name]; h.frontend == nil || h.frontend == f {
				h.frontend = f
				h.routes = append(h.routes, r)
			}
		}
	}
	for _, s := range a.Sites {
		bySite[s.Name].validate()
	}
}

func (h *hiddenRules) validate() {
	compared := 0
	warned := map[*config.Route]bool{}
	for j, later := range h.routes[:min(len(h.routes), MaxComparedRoutes)] {
		for i, r := range h.routes[:j] {
			rule := h.lackedRule(i, later)
			if rule != "" && h.isException(r, later) {
				rule = ""
			}
			if rule == "" && h.hidesServers(r, later) {
				rule = "servers"
			}
			if rule == "" || warned[r] {
				continue
			}
			compared++
			if compared > maxRuleComparisons {
				return
			}
			if path, found := overlap.SharedPath(r, later, h.routes[:i]); found {
				warned[r] = true
				h.warn(r, later, rule, path)
			}
		}
	}
}

// lackedRule names the kind of access rule that later has and route i lacks, or returns "".
func (h *hiddenRules) lackedRule(i int, later *config.Route) string {
	r := h.routes[i]
	refuses := later.Drop != config.Answered || later.Respond != nil && later.Respond.Status/100 == 4
	hasOwnLogin := later.Auth != h.siteAuth && later.Auth != expand.NoUsers
	switch {
	case r.Backend == "" && r.Split == nil && r.Map == "":
		return ""
	case refuses && readsClient(later):
		if !h.hasAddressRule(i) {
			return byAddress.String()
		}
	case refuses:
		// A refusal of all that is left is the end of a list of what is allowed.
		if later.When != nil || !overlap.Covers(later, r) {
			return "refusal"
		}
	case hasOwnLogin && r.Auth == h.siteAuth:
		return byLogin.String()
	case later.NeedsCertificate && !r.NeedsCertificate:
		return byCertificate.String()
	}
	return ""
}

// hidesServers reports whether r only adds settings, and later has servers that the site has not.
func (h *hiddenRules) hidesServers(r, later *config.Route) bool {
	return h.a.Expansion.LikeRules[r.Name] != "" && len(later.Backends()) > 0 && !slices.Equal(r.Backends(), later.Backends())
}

func readsClient(r *config.Route) bool {
	return config.TestsClient(r.When, true) || config.TestsClient(r.When, false)
}

// hasAddressRule reports whether route i follows the refusal that its own allow or deny expands to.
func (h *hiddenRules) hasAddressRule(i int) bool {
	if i == 0 {
		return false
	}
	r, gate := h.routes[i], h.routes[i-1]
	if gate.Respond == nil || !readsClient(gate) || !overlap.Covers(gate, r) || !overlap.Covers(r, gate) {
		return false
	}
	return slices.Equal(requestOperands(r.When), requestOperands(gate.When))
}

// requestOperands returns what a condition reads besides the client's address.
func requestOperands(when *config.Cond) (all []config.Operand) {
	for c := range when.Comparisons() {
		if c.Left.Field != config.FieldClient {
			all = append(all, c.Left)
		}
	}
	return all
}

// isException reports whether r is written to exempt requests from later. A narrower route before a
// wider one is the usual way to do so, unless it has settings and no action: then they are its
// purpose.
func (h *hiddenRules) isException(r, later *config.Route) bool {
	opens := r.Auth == expand.NoUsers && h.siteAuth != expand.NoUsers
	if opens || config.TestsClient(r.When, false) {
		return true
	}
	return overlap.Covers(later, r) && !h.a.Expansion.OnlySettings[r.Name]
}

func (h *hiddenRules) warn(r, later *config.Route, rule, path string) {
	c := h.a.Config
	hint := fmt.Sprintf("only the first matching route applies: move this one below the route in %s", c.Where(later.Pos))
	if label := h.a.Expansion.LikeRules[r.Name]; label != "" && r.Auth != expand.NoUsers {
		hint = fmt.Sprintf("only the first matching route applies, and all rules do: write rule %q { ... } in the place of route %q", label, label)
	} else if rule != "servers" && rule != "refusal" {
		hint += ", or write the " + rule + " in a rule, which applies on every route"
	}
	h.a.Warnf(h.a.Ranges[r], hint, "%s takes requests such as %q without the %s of %s",
		c.DescribeRoute(h.frontend.Name, r), path, rule, c.DescribeRoute(h.frontend.Name, later))
}

// OpensGuarded reports whether earlier, which takes all requests of r, sends them to a server
// without the login, the certificate or the refusal by which r was meant to protect it.
func OpensGuarded(earlier, r *config.Route) bool {
	refuses := r.Drop != config.Answered || r.Respond != nil && finalslash.Protects(r.Respond.Status)
	lacksRules := rulesOf(r)&^rulesOf(earlier)&^byAddress != 0
	return len(earlier.Backends()) > 0 && (refuses || lacksRules)
}
