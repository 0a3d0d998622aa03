package change

import (
	"fmt"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// entrance is a way by which requests reach a backend.
type entrance struct{ frontend, route, key string }

// entrances returns the backends to which each entrance sends new clients.
func entrances(v *state.View) map[entrance][]string {
	all := map[entrance][]string{}
	otherwise := map[string]string{}
	for _, b := range v.Config.Backends {
		otherwise[b.Name] = b.Otherwise()
	}
	add := func(e entrance, backend string) {
		for ; backend != "" && !slices.Contains(all[e], backend); backend = otherwise[backend] {
			all[e] = append(all[e], backend)
		}
	}
	mapped := map[string]bool{} // Each map is entered once, however many routes use it.
	addMap := func(name string) {
		if m := v.Config.Map(name); m != nil && !mapped[name] {
			mapped[name] = true
			add(entrance{"", name, ""}, m.Default)
			_, keys := status.Map(v, m)
			for _, k := range keys {
				add(entrance{"", name, k.Key}, k.Backend)
			}
		}
	}
	for _, f := range v.Config.Frontends {
		add(entrance{frontend: f.Name}, f.Backend)
		for _, r := range f.Routes {
			e := entrance{f.Name, r.Name, ""}
			add(e, r.Backend)
			for _, share := range r.Split {
				if share.Weight > 0 {
					add(e, share.Backend)
				}
			}
			addMap(r.Map)
		}
		for _, p := range f.Passages {
			add(entrance{f.Name, p.Name, "sni"}, p.Backend)
			addMap(p.Map)
		}
	}
	return all
}

// emptyBackends finds the backends that would get requests without having a usable server: one that
// loses its last server, and one to which requests are sent that another backend has served.
func emptyBackends(before, after *state.View, h Health) (found []string) {
	earlier := h
	earlier.MissingNames = nil // These servers had other addresses before.
	served, serving, was := earlier.serving(before), h.serving(after), entrances(before)
	var empty []string
	for e, backends := range entrances(after) {
		if e.frontend == "" && was[e] == nil { // The clients of a new key have had the default of its map.
			e.key = ""
		}
		for _, b := range backends {
			redirected := !slices.Contains(was[e], b) && slices.ContainsFunc(was[e], func(o string) bool { return served[o] })
			if !serving[b] && (served[b] || redirected) {
				empty = append(empty, b)
			}
		}
	}
	if len(empty) == 0 {
		return nil
	}
	slices.Sort(empty)
	users, sites := status.BackendUsers(after), after.Config.SiteSummaries()
	for _, b := range slices.Compact(empty) {
		what := fmt.Sprintf("backend %q is left without a usable server, so clients of %s get errors", b, phrase.List(sitesOrFrontends(sites, b, users[b])))
		if len(h.EmptySources)+len(h.MissingNames) > 0 {
			conf := after.Config.Backend(b)
			what = strings.Join(slices.Concat([]string{what}, h.emptySourceNotes(conf), h.missingNameNotes(conf)), ": ")
		}
		found = append(found, what)
	}
	return found
}

// sitesOrFrontends names whose clients use a backend: its sites if it has some, or else frontends.
func sitesOrFrontends(sites []config.SiteSummary, backend string, frontends []string) (names []string) {
	for _, s := range sites {
		if slices.Contains(s.Backends, backend) {
			names = append(names, s.Name)
		}
	}
	if names == nil {
		return frontends
	}
	return names
}
