package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config/internal/expand"
	"github.com/skeinlb/skein/config/internal/overlap"
	"github.com/skeinlb/skein/internal/config"
)

// protection is a set of kinds of access rules.
type protection uint8

const (
	byLogin protection = 1 << iota
	byAddress
	byCertificate
)

func (p protection) String() string {
	var words []string
	for i, word := range []string{"login", "address rule", "client certificate"} {
		if p&(1<<i) != 0 {
			words = append(words, word)
		}
	}
	return strings.Join(words, " and ")
}

// entrance is a site, or what a frontend does by itself.
type entrance struct {
	frontend *config.Frontend
	site     *config.Site    // nil: the frontend itself
	routes   []*config.Route // Those of a site come after the frontend's own.
	rules    []*config.Route // These stand for the access rules of the rules that cover it.
}

// way is a route that can send the requests for some path to a server, with the rules before it.
type way struct {
	route *config.Route
	rules protection
}

// Bounds of the comparison, which would otherwise grow with the square of sites and routes.
const (
	mostSitesOfServer = 4
	mostPathsCompared = 32
)

// validateBypasses warns of routes that reach what a site protects, with fewer rules than the site.
func (b boundaries) validateBypasses() {
	var entrances []*entrance
	protectors := map[string][]*entrance{} // by server
	for _, f := range b.a.Config.Frontends {
		own, sites := entrancesOf(f)
		b.a.Ranges[own.routes[len(own.routes)-1]] = b.a.Ranges[f]
		entrances = append(append(entrances, own), sites...)
		for _, e := range sites {
			if len(e.rules) == len(own.rules) && !slices.ContainsFunc(e.routes, func(r *config.Route) bool { return r.Site != nil && (rulesOf(r) != 0 || keepsStrangersOut(r)) }) {
				continue
			}
			b.compare(own, e)
			for _, server := range b.serversBehind(e) {
				if all := protectors[server]; len(all) < mostSitesOfServer && !slices.Contains(all, e) {
					protectors[server] = append(all, e)
				}
			}
		}
	}
	if len(protectors) == 0 {
		return
	}
	for _, e := range entrances {
		compared := map[*entrance]bool{}
		for _, server := range b.serversBehind(e) {
			for _, other := range protectors[server] {
				if !compared[other] && (e.site == nil && e.frontend != other.frontend || e.site != nil && e.site.Name != other.site.Name) {
					compared[other] = true
					b.compare(e, other)
				}
			}
		}
	}
}

// entrancesOf returns the entrances of f. The last route of own stands for the frontend's backend.
func entrancesOf(f *config.Frontend) (own *entrance, sites []*entrance) {
	own = &entrance{frontend: f}
	rest := &config.Route{Backend: f.Backend}
	var ofAllSites []*config.Route
	rules := map[*config.Site][]*config.Route{}
	for _, r := range f.Rules {
		if r.AllSites {
			ofAllSites = append(ofAllSites, r.AsRoutes()...)
		} else {
			rules[r.Site] = append(rules[r.Site], r.AsRoutes()...)
		}
	}
	own.rules = rules[nil]
	for _, r := range f.Routes {
		if r.Site == nil {
			own.routes = append(own.routes, r)
			continue
		}
		if sites == nil || sites[len(sites)-1].site != r.Site {
			before := slices.DeleteFunc(slices.Clone(own.routes), func(o *config.Route) bool { return !keepsStrangersOut(o) })
			sites = append(sites, &entrance{f, r.Site, before, slices.Concat(rules[r.Site], ofAllSites, own.rules)})
		}
		e := sites[len(sites)-1]
		e.routes = append(e.routes, r)
		if r.Site.Hosts == nil {
			rest.Backend = ""
		}
	}
	own.routes = append(own.routes, rest)
	return own, sites
}

func (b boundaries) serversBehind(e *entrance) (all []string) {
	for _, r := range e.routes {
		all = append(all, b.serversOf(r.Backends()...)...)
	}
	return all
}

// compare warns once if a way through e has fewer rules than every way through a site to the same
// path of the same servers.
func (b boundaries) compare(e, protected *entrance) {
	paths := []string{"/"}
	for _, r := range slices.Concat(protected.routes, e.routes, protected.rules[:min(len(protected.rules), mostPathsCompared)]) {
		paths = append(paths, r.Paths...)
	}
	for _, path := range paths[:min(len(paths), mostPathsCompared)] {
		guarded := protected.ways(path)
		for _, w := range e.ways(path) {
			r, servers := w.route, b.serversOf(w.route.Backends()...)
			// Such a route takes the site's own requests, wherever it sends them.
			precedes := e.site == nil && e.frontend == protected.frontend && r.Name != "" && r.Paths == nil && r.Map == "" &&
				!readsPlace(r.When) && overlap.Within(r.Hosts, protected.site.Hosts, config.HostCovers)
			onlyItsHosts := e.site == nil && e.frontend == protected.frontend && overlap.Within(protected.site.Hosts, r.Hosts, config.HostCovers)
			if onlyItsHosts || precedes && !slices.ContainsFunc(b.serversBehind(protected), func(s string) bool { return slices.Contains(servers, s) }) {
				w.rules |= protected.byRules(path) // The rules of a site hold on every route.
			}
			var lacks protection
			for _, g := range guarded {
				if !precedes && !slices.ContainsFunc(b.serversOf(g.route.Backends()...), func(s string) bool { return slices.Contains(servers, s) }) {
					continue
				}
				lacks = g.rules &^ w.rules
				if lacks == 0 || w.rules&^g.rules != 0 {
					lacks = 0
					break
				}
			}
			if lacks != 0 && r.Auth != expand.NoUsers {
				b.warnOfBypass(e, r, protected.site, lacks, precedes)
				return
			}
		}
	}
}

func (b boundaries) warnOfBypass(e *entrance, r *config.Route, protected *config.Site, lacks protection, precedes bool) {
	who, hint := b.a.Config.DescribeRoute(e.frontend.Name, r), `give it the same rules, or write auth = "none" in it if that is meant`
	does := "reaches the servers"
	switch {
	case r.Name == "":
		who, hint = "the backend of frontend "+config.Quote(e.frontend.Name), `delete it; if that is meant, use a last site with host = "*" and auth = "none"`
	case precedes:
		does, hint = "takes requests", "a frontend's routes come before its sites: move the route into the site, or give it a host"
	case r.Site != nil && r.Name == r.Site.Name:
		who = "site " + config.Quote(r.Name)
	}
	b.a.Warnf(b.a.Ranges[r], hint, "%s %s of site %q without its %s", who, does, protected.Name, lacks)
}

// ways returns the routes of e that can forward a request for path.
func (e *entrance) ways(path string) (all []way) {
	f := e.frontend
	around := e.byRules(path)
	if f.TLS != nil && f.TLS.Clients != nil && !f.TLS.Clients.Optional {
		around |= byCertificate
	}
	if f.Allow != nil {
		around |= byAddress
	}
	var hosts []string
	if e.site != nil {
		hosts = e.site.Hosts
	}
	var gates []*config.Route
	for _, r := range e.routes {
		if r.Internal || !overlap.Within(r.Paths, []string{path}, overlap.PathCovers) {
			continue
		}
		if keepsStrangersOut(r) {
			gates = append(gates, r)
		} else if r.Backend != "" || r.Split != nil || r.Map != "" {
			rules := around | rulesOf(r) | rulesOf(&config.Route{Auth: cmp.Or(r.Auth, f.Auth)})
			if slices.ContainsFunc(gates, func(g *config.Route) bool { return overlap.Within(g.Hosts, r.Hosts, config.HostCovers) }) {
				rules |= byAddress
			}
			all = append(all, way{r, rules})
		}
		if r.When == nil && r.Map == "" && overlap.Covers(r, &config.Route{Hosts: hosts, Paths: []string{path}}) {
			break
		}
	}
	return all
}

// byRules returns the protection that rules give to a path.
func (e *entrance) byRules(path string) (p protection) {
	for _, r := range e.rules {
		switch {
		case overlap.Request{Path: path}.Matches(r) == overlap.Never:
		case keepsStrangersOut(r):
			p |= byAddress
		default:
			p |= rulesOf(r) &^ byAddress
		}
	}
	return p
}

// rulesOf returns the rules that r itself has for the requests that it forwards.
func rulesOf(r *config.Route) (p protection) {
	if r.Auth != "" && r.Auth != expand.NoUsers {
		p |= byLogin
	}
	if r.NeedsCertificate {
		p |= byCertificate
	}
	if r.Respond == nil && r.Drop == config.Answered && config.TestsClient(r.When, false) {
		p |= byAddress
	}
	return p
}

// keepsStrangersOut reports whether r refuses the clients outside of some networks.
func keepsStrangersOut(r *config.Route) bool {
	return (r.Drop != config.Answered || r.Respond != nil && r.Respond.Status/100 == 4) && config.TestsClient(r.When, true)
}

// readsPlace reports whether a condition depends on the host or the path.
func readsPlace(when *config.Cond) bool {
	for c := range when.Comparisons() {
		if slices.Contains([]config.Field{config.FieldHost, config.FieldSNI, config.FieldPath, config.FieldRawPath, config.FieldURI}, c.Left.Field) {
			return true
		}
	}
	return false
}
