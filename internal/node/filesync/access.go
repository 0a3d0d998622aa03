package filesync

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/config"
)

// exposes reports whether mixed, which has blocks of two versions, has a site that is protected as
// in neither of them. Top-level rules and frontends protect sites that do not name them, so the
// parser cannot tell that a site needs such a block.
func exposes(mixed, file, running *config.Config) bool {
	// A site of the file needs the file's lists. A running one follows an edit of its lists.
	sinceFile := changedObjects(file, mixed)
	addListUsers(sinceFile, file)
	asInFile, asRunning := unchangedSites(file, sinceFile), unchangedSites(running, changedObjects(running, mixed))
	for _, f := range mixed.Frontends {
		for _, r := range f.Routes {
			if r.Site != nil && !asInFile[r.Site.Name] && !asRunning[r.Site.Name] {
				return true
			}
		}
	}
	return false
}

// changedObjects returns the objects of a Diff.
func changedObjects(before, after *config.Config) map[string]bool {
	changed := map[string]bool{}
	for _, c := range config.Diff(before, after) {
		changed[c.Object] = true
	}
	return changed
}

// addListUsers adds to changed the frontends, routes and rules that name a changed list or login.
func addListUsers(changed map[string]bool, version *config.Config) {
	list := func(name string) bool { return changed[fmt.Sprintf("list %q", name)] }
	login := func(name string) bool {
		return slices.ContainsFunc([]string{"userlist", "jwt", "forward_auth"}, func(kind string) bool {
			return changed[fmt.Sprintf("%s %q", kind, name)]
		})
	}
	tests := func(cond *config.Cond) bool {
		for c := range cond.Comparisons() {
			if c.Op == config.InList && list(c.Value) {
				return true
			}
		}
		return false
	}
	for _, f := range version.Frontends {
		if login(f.Auth) || slices.ContainsFunc(slices.Concat(f.Allow, f.Deny), list) {
			changed[frontendObject(f)] = true
		}
		for _, r := range f.Routes {
			if login(r.Auth) || tests(r.When) {
				changed[routeObject(f, r)] = true
			}
		}
		for _, r := range f.Rules {
			if login(r.Auth) || tests(r.When) || tests(r.Refused) {
				changed[r.Title] = true
			}
		}
	}
}

// unchangedSites reports for each site of version whether its hosts, routes and access rules are
// all outside of changed. A rule that version lacks can only restrict it. Backends do not count.
func unchangedSites(version *config.Config, changed map[string]bool) map[string]bool {
	same := map[string]bool{}
	for _, f := range version.Frontends {
		lost := changedGuards(f, changed)
		for _, r := range f.Routes {
			s := r.Site
			if s == nil {
				continue
			}
			edited := changed[fmt.Sprintf("site %q", s.Name)] || changed[routeObject(f, r)]
			unguarded := slices.ContainsFunc(lost, func(guard *config.Route) bool {
				return guard.Site == s || guard.Site == nil && mayOverlap(guard.Hosts, s.Hosts)
			})
			soFar, seen := same[s.Name]
			same[s.Name] = (soFar || !seen) && !edited && !unguarded
		}
	}
	return same
}

// changedGuards returns the conditions of those rules, routes and settings of f that keep clients
// out, and are among the changed objects of a Diff.
func changedGuards(f *config.Frontend, changed map[string]bool) (guards []*config.Route) {
	restricts := f.Auth != "" || len(f.Allow)+len(f.Deny)+len(f.Limits) > 0 || f.TLS != nil && f.TLS.Clients != nil
	if restricts && changed[frontendObject(f)] {
		guards = append(guards, &config.Route{})
	}
	for _, r := range f.Rules {
		if r.Guards() && changed[r.Title] {
			guards = append(guards, &r.Route)
		}
	}
	for _, r := range f.Routes {
		refuses := r.Respond != nil && r.Respond.Status >= 400 || r.Drop != config.Answered
		if refuses && changed[routeObject(f, r)] {
			guards = append(guards, r)
		}
	}
	return guards
}

func frontendObject(f *config.Frontend) string { return fmt.Sprintf("frontend %q", f.Name) }

func routeObject(f *config.Frontend, r *config.Route) string {
	return fmt.Sprintf("frontend %q route %q", f.Name, r.Name)
}

// mayOverlap reports whether two lists may have a host in common. nil stands for all hosts.
func mayOverlap(a, b []string) bool {
	isWildcard := func(host string) bool { return strings.HasPrefix(host, "*") }
	if a == nil || b == nil || slices.ContainsFunc(slices.Concat(a, b), isWildcard) {
		return true
	}
	return slices.ContainsFunc(a, func(host string) bool { return slices.Contains(b, host) })
}
