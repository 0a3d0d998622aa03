package document

import (
	"fmt"
	"slices"
)

// Supply is whether a backend has a server for new clients.
type Supply int

// The values of Supply.
const (
	NoServer  Supply = iota
	Undecided        // A server has not been checked yet.
	HasServer
)

// Supply returns whether b has a server for new clients.
func (b *BackendStatus) Supply() Supply {
	if len(b.Panic) > 0 { // Its servers get requests whatever their health.
		return HasServer
	}
	result := NoServer
	for _, s := range b.Servers {
		switch {
		case s.State == ServerDrain, s.State == ServerDisabled:
		case slices.ContainsFunc(s.Seen, func(n Seen) bool { return n.Up && !n.Pending }):
			return HasServer
		case len(s.Seen) == 0, slices.ContainsFunc(s.Seen, func(n Seen) bool { return n.Pending }):
			result = Undecided
		}
	}
	return result
}

// ServingBackends returns the names of the backends that are used and have a server.
func (s *Status) ServingBackends() (names []string) {
	for _, b := range s.Backends {
		if len(b.UsedBy) > 0 && b.Supply() == HasServer {
			names = append(names, b.Name)
		}
	}
	return names
}

// Backend returns the backend that c is about, or "".
func (c Change) Backend() (name string) {
	_, _ = fmt.Sscanf(c.Object, "backend %q", &name) // Any other object leaves it empty.
	return name
}

// ChangedBackends returns those of some backends whose servers the changes can affect.
func ChangedBackends(among []string, changes []Change) []string {
	changed := map[string]bool{}
	for _, c := range changes {
		if c.Object == "resolver" {
			return among
		}
		changed[c.Backend()] = true
	}
	return slices.DeleteFunc(slices.Clone(among), func(name string) bool { return !changed[name] })
}
