package config

import (
	"slices"
	"strings"
)

// ChallengePath is where certificate authorities ask for the proof that a host's name is ours
// (RFC 8555, section 8.3).
const ChallengePath = "/.well-known/acme-challenge/"

// ChallengeBackends returns the names of the backends that only ACME challenges reach. Their
// servers, such as `certbot --standalone`, usually listen only during an order.
func ChallengeBackends(c *Config) map[string]bool {
	only := map[string]bool{}
	for _, f := range c.Frontends {
		for _, r := range f.Routes {
			if r.Backend != "" && takesOnlyChallenges(r) {
				only[r.Backend] = true
			}
		}
	}
	if len(only) == 0 {
		return nil
	}
	usedOtherwise := func(names ...string) {
		for _, name := range names {
			delete(only, name)
		}
	}
	usedForPages := func(pages []*Page) {
		for _, p := range pages {
			usedOtherwise(p.Backend)
		}
	}
	for _, f := range c.Frontends {
		usedForPages(f.Pages)
		for _, r := range f.Routes {
			usedForPages(r.Pages)
		}
		others := *f
		others.Routes = slices.DeleteFunc(slices.Clone(f.Routes), takesOnlyChallenges)
		usedOtherwise(others.Backends()...)
	}
	for _, m := range c.Maps {
		for _, e := range m.Entries {
			usedOtherwise(e.Backend)
		}
	}
	for _, b := range c.Backends {
		usedOtherwise(b.Otherwise())
	}
	return only
}

// BackendsOfClients returns BackendsBehind without the ChallengeBackends. Only these say how well a
// node can serve a VIP, because one node's check may see Certbot listen, and another's not.
func BackendsOfClients(c *Config) func(vip string) []*Backend {
	forChallenges := ChallengeBackends(c)
	return func(vip string) []*Backend {
		return slices.DeleteFunc(c.BackendsBehind(vip), func(b *Backend) bool { return forChallenges[b.Name] })
	}
}

func takesOnlyChallenges(r *Route) bool {
	isOther := func(path string) bool { return !isChallenge(path) }
	return len(r.Paths) > 0 && !slices.ContainsFunc(r.Paths, isOther) || r.When.requiresChallenge()
}

func isChallenge(path string) bool {
	return strings.HasPrefix(path, strings.TrimSuffix(ChallengePath, "/"))
}

// requiresChallenge reports whether c is false for every other request. c may be nil.
func (c *Cond) requiresChallenge() bool {
	switch {
	case c == nil:
		return false
	case c.Op == And:
		return slices.ContainsFunc(c.Args, (*Cond).requiresChallenge)
	case c.Op == Matches:
		pattern, anchored := strings.CutPrefix(c.Regex.String(), "^")
		literal := strings.ReplaceAll(pattern, `\`, "")
		return c.Left.Field == FieldPath && anchored && !strings.Contains(pattern, "|") && isChallenge(literal)
	}
	return c.Op == StartsWith && c.Left.Field == FieldPath && isChallenge(c.Value)
}
