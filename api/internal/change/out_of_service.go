package change

import (
	"fmt"
	"maps"
	"slices"

	"github.com/skeinlb/skein/state"
)

// outOfServiceNotes names the addresses that get requests again although commands have drained or
// disabled all their servers. A command sets the servers that exist, so a new site or route
// begins with an enabled one.
func outOfServiceNotes(before, after *state.View) (notes []string) {
	if before.Config == nil || len(before.Servers) == 0 {
		return nil
	}
	was, is := serversByAddress(before), serversByAddress(after)
	for _, address := range slices.Sorted(maps.Keys(was)) {
		enabled := enabledServers(after, is[address])
		if len(enabled) == 0 || len(enabledServers(before, was[address])) > 0 {
			continue
		}
		names := enabled[0].String()
		if len(enabled) > 1 {
			names += fmt.Sprintf(" and %d more", len(enabled)-1)
		}
		verb := "drain"
		if before.Servers[was[address][0]].State == state.Disabled {
			verb = "disable"
		}
		notes = append(notes, fmt.Sprintf("%s is out of service, but this gives it requests as %s; `skein server %s %[1]s` takes it out again",
			address, names, verb))
	}
	return notes
}

// serversByAddress returns the servers whose address is in the configuration.
func serversByAddress(v *state.View) map[string][]state.ServerKey {
	all := map[string][]state.ServerKey{}
	for _, b := range v.Config.Backends {
		for _, s := range b.Servers {
			if s.Root == "" && s.Source == nil {
				all[s.Where()] = append(all[s.Where()], state.ServerKey{Backend: b.Name, Server: s.Name})
			}
		}
	}
	return all
}

// enabledServers returns the servers that no command has drained or disabled.
func enabledServers(v *state.View, servers []state.ServerKey) []state.ServerKey {
	return slices.DeleteFunc(slices.Clone(servers), func(k state.ServerKey) bool {
		set := v.Servers[k].State
		return set == state.Drain || set == state.Disabled
	})
}
