package replay

import (
	"iter"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
)

// hostRules is what one frontend of one revision has for a host.
type hostRules struct {
	front   *config.Frontend
	routes  []*config.Route // Those that stand for its rules, then those that can take its requests.
	pattern string          // It is the narrowest host of a route that matches; "": none does.
	rest    bool            // Requests can get past all routes.
}

// rulesFor returns what a frontend has for a host. It has nothing if there is no such frontend.
func (s *side) rulesFor(frontend, host string) hostRules {
	h := hostRules{front: s.fronts[frontend], rest: true}
	if h.front == nil {
		return hostRules{front: &config.Frontend{}}
	}
	for pattern := range patternsOf(host) {
		if h.routes == nil {
			h.pattern = pattern
		}
		h.routes = append(h.routes, s.byHost[[2]string{frontend, pattern}]...)
	}
	slices.SortFunc(h.routes, func(a, b *config.Route) int { return s.order[a] - s.order[b] })
	h.routes = slices.Compact(h.routes)
	// A route that refuses all does not end the list: the routes behind it are what it protects.
	for i, r := range h.routes {
		endsSite := r.Site != nil && (i+1 == len(h.routes) || h.routes[i+1].Site != r.Site)
		if endsSite || forwards(r) && r.When == nil && takesAll(r) {
			h.routes, h.rest = h.routes[:i+1], false
			break
		}
	}
	h.routes = append(s.rules[frontend].asRoutes(host), h.routes...)
	return h
}

// patternsOf yields the hosts of routes that match host, the narrowest first. "" is any host.
func patternsOf(host string) iter.Seq[string] {
	all := []string{host}
	for _, rest, more := strings.Cut(host, "."); more; _, rest, more = strings.Cut(rest, ".") {
		all = append(all, "*."+rest)
	}
	return slices.Values(append(all, ""))
}

// backends returns the backends that can get requests for the host.
func (h hostRules) backends() (all []string) {
	for _, r := range h.routes {
		all = append(all, r.Backends()...)
	}
	if h.rest {
		all = append(all, h.front.Backend)
	}
	return all
}

func forwards(r *config.Route) bool {
	return !r.Internal && (r.Backend != "" || r.Split != nil || r.Map != "")
}

// serves reports whether r gives its requests what they ask for.
func serves(r *config.Route) bool { return forwards(r) || r.Respond != nil && r.Respond.Status < 300 }

// takesAll reports whether r depends on nothing but the host.
func takesAll(r *config.Route) bool {
	for c := range comparisons(r) {
		if plainOperand(c.Left).Field != config.FieldHost {
			return false
		}
	}
	return r.Paths == nil && r.Map == "" && !r.Internal
}

// comparisons yields what r compares besides its hosts and paths. The second value reports whether
// a request for which the comparison holds is thereby closer to being served.
func comparisons(r *config.Route) iter.Seq2[*config.Cond, bool] {
	return func(yield func(*config.Cond, bool) bool) {
		if r.Methods != nil && !yield(&config.Cond{Op: config.OneOf, Left: config.Operand{Field: config.FieldMethod}, Set: r.Methods}, serves(r)) {
			return
		}
		fields := [...]config.Field{config.FieldHeader, config.FieldQuery, config.FieldCookie}
		for i, pairs := range [...][]config.Pair{r.Headers, r.Queries, r.Cookies} {
			for _, p := range pairs {
				if !yield(&config.Cond{Op: config.Equal, Left: config.Operand{Field: fields[i], Name: p.Name}, Value: p.Value}, serves(r)) {
					return
				}
			}
		}
		for c, negated := range r.When.Comparisons() {
			if !yield(c, negated != serves(r)) {
				return
			}
		}
	}
}

// reads reports whether r compares one of the fields. r may be nil.
func reads(r *config.Route, fields ...config.Field) bool {
	if r != nil {
		for c := range comparisons(r) {
			if slices.Contains(fields, c.Left.Field) {
				return true
			}
		}
	}
	return false
}

// isGate reports whether r serves only certain clients. It is an access rule if the others get an
// error.
func isGate(r *config.Route) bool {
	return serves(r) && reads(r, config.FieldClient, config.FieldCountry, config.FieldCertificate, config.FieldHeader, config.FieldCookie, config.FieldQuery,
		config.FieldDestination, config.FieldVariable)
}

// mayMatch reports whether the paths of r have path, in any case and with or without a final slash.
func mayMatch(r *config.Route, path string) bool {
	path = strings.TrimSuffix(strings.ToLower(path), "/")
	return r.Paths == nil || slices.ContainsFunc(r.Paths, func(p string) bool {
		p, tree := strings.CutSuffix(strings.ToLower(p), "/*")
		rest, begins := strings.CutPrefix(path, strings.TrimSuffix(p, "/"))
		return begins && (rest == "" || tree && rest[0] == '/')
	})
}

// shareServers reports whether backends of the old and of the new revision have a name or a server
// in common.
func (c *Change) shareServers(old, next []string) bool {
	had := c.before.serversOf(old)
	return slices.ContainsFunc(c.after.serversOf(next), func(s string) bool { return slices.Contains(had, s) })
}

// serversOf returns the names of some backends, and the addresses of their servers.
func (s *side) serversOf(backends []string) (all []string) {
	for _, name := range backends {
		for b := s.backends[name]; b != nil; b = s.backends[b.Otherwise()] {
			all = append(all, b.Name)
			for _, server := range b.Servers {
				all = append(all, server.Where())
			}
		}
	}
	return all
}
