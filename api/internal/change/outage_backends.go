package change

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// entrance is a way by which requests reach a backend.
type entrance struct{ frontend, route, key string }

// entrances returns the backends to which each entrance sends new clients. With onlyMaps it leaves
// out those that no command can change.
func entrances(v *state.View, onlyMaps bool) map[entrance][]string {
	all := map[entrance][]string{}
	otherwise := map[string]string{}
	for _, b := range v.Config.Backends {
		if next := b.Otherwise(); next != "" {
			otherwise[b.Name] = next
		}
	}
	add := func(e entrance, backend string) {
		if onlyMaps && e.frontend != "" {
			return
		}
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
			for _, share := range v.SharesOf(r) {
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

// among returns the entrance of an earlier state that had the clients of e. Those of a new key have
// had the default of its map.
func (e entrance) among(earlier map[entrance][]string) entrance {
	if e.frontend == "" && earlier[e] == nil {
		e.key = ""
	}
	return e
}

// affectedBackends returns the backends whose servers or settings the step changes, those whose
// names another resolver denies, and those on both ends of a redirected entrance. Any other backend
// serves afterwards exactly if it has served before, and gets the same clients, so its health
// cannot make an outage of the step.
func (s Step) affectedBackends(h Health) (names []string) {
	before, after := s.Before, s.After
	if before.Config == nil || after.Config == nil {
		return nil
	}
	for _, v := range []*state.View{before, after} {
		for k := range v.Servers {
			if before.Admin(k.Backend, k.Server) != after.Admin(k.Backend, k.Server) {
				names = append(names, k.Backend)
			}
		}
	}
	for _, split := range slices.Concat(before.SplitNames(), after.SplitNames()) {
		if !reflect.DeepEqual(before.Splits[split], after.Splits[split]) || before.Shifts[split].Index != after.Shifts[split].Index {
			for _, share := range slices.Concat(before.Splits[split].Shares, after.Splits[split].Shares) {
				names = append(names, share.Backend)
			}
		}
	}
	sameConfig := before.Config == after.Config
	if !sameConfig {
		old := config.BackendsByName(before.Config)
		for _, b := range after.Config.Backends {
			denied := len(h.MissingNames) > 0 && len(h.missingNameNotes(b)) > 0
			if denied || old[b.Name] == nil || !slices.EqualFunc(old[b.Name].Servers, b.Servers, sameServer) {
				names = append(names, b.Name)
			}
		}
	}
	if !sameConfig || !reflect.DeepEqual(before.Maps, after.Maps) {
		was := entrances(before, sameConfig)
		for e, backends := range entrances(after, sameConfig) {
			if earlier := was[e.among(was)]; !slices.Equal(earlier, backends) {
				names = append(append(names, earlier...), backends...)
			}
		}
	}
	affected := document.Selection{Backends: names}.HasBackend()
	for _, backends := range splits(after) { // These take each other's shares.
		if len(names) > 0 && slices.ContainsFunc(backends, affected) {
			names = append(names, backends...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// splits returns the backends that have a share in each split.
func splits(v *state.View) map[entrance][]string {
	all := map[entrance][]string{}
	for _, f := range v.Config.Frontends {
		for _, r := range f.Routes {
			for _, share := range v.SharesOf(r) {
				if e := (entrance{f.Name, r.Name, ""}); share.Weight > 0 {
					all[e] = append(all[e], share.Backend)
				}
			}
		}
	}
	return all
}

// sameServer reports whether two servers differ only in their places in the text.
func sameServer(a, b *config.Server) bool {
	other := *b
	other.Pos = a.Pos
	if a.Source != nil && b.Source != nil && *a.Source == *b.Source {
		other.Source = a.Source
	}
	return *a == other
}

// emptyBackends finds the backends that would get requests without having a usable server: one that
// loses its last server, and one to which requests are sent that another backend has served.
func (s Step) emptyBackends(h Health) (found []string) {
	before, after, affected := s.Before, s.After, s.affectedBackends(h)
	earlier := h
	earlier.MissingNames = nil // These servers had other addresses before.
	served, serving := earlier.serving(before, affected), h.serving(after, affected)
	if !slices.ContainsFunc(affected, func(name string) bool { return !serving[name] }) {
		return nil
	}
	was, shared := entrances(before, false), splits(after)
	var empty []string
	for e, backends := range entrances(after, false) {
		if slices.ContainsFunc(shared[e], func(b string) bool { return serving[b] }) {
			backends = slices.DeleteFunc(slices.Clone(backends), func(b string) bool { return slices.Contains(shared[e], b) })
		}
		e = e.among(was)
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
