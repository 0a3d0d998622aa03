package change

import (
	"fmt"
	"slices"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/state"
)

// Health is what the nodes have observed, as far as outages depend on it. In the zero value all
// servers and nodes are healthy.
type Health struct {
	// The caller fills these in, after it has queried the sources that a configuration adds.
	EmptySources      map[config.Source]string     // those that list no server, with the cause
	UnreadableSources []string                     // the errors of those that cannot be read
	MissingNames      map[string]config.Diagnostic // new DNS names that do not exist, by config.ServerObject

	down    map[state.ServerKey]string   // the address of each server that no node reaches, or its source drains
	members map[state.ServerKey][]string // the servers that were found for each `servers` block
	dead    map[string]bool              // by node
	known   map[string]bool              // The nodes were asked for these backends.
}

// Complete makes h know the nodes, and the servers that the outages of step depend on. It calls
// ask only if h lacks some of that.
func (h *Health) Complete(step Step, ask func(document.Selection) document.Status) {
	needed := step.affectedBackends(*h)
	if h.known != nil && !slices.ContainsFunc(needed, func(name string) bool { return !h.known[name] }) {
		return
	}
	now := HealthOf(ask(document.Selection{Backends: needed}))
	h.down, h.members, h.dead, h.known = now.down, now.members, now.dead, map[string]bool{}
	for _, name := range needed {
		h.known[name] = true
	}
}

// HealthOf extracts the health of servers and nodes from a status.
func HealthOf(st document.Status) Health {
	h := Health{down: map[state.ServerKey]string{}, members: map[state.ServerKey][]string{}, dead: map[string]bool{}}
	for _, b := range st.Backends {
		for _, s := range b.Servers {
			// In panic mode, servers get requests whatever their health.
			if s.Draining != "" || len(b.Panic) == 0 && len(s.Seen) > 0 && !slices.ContainsFunc(s.Seen, func(n document.Seen) bool { return n.Up }) {
				h.down[state.ServerKey{Backend: b.Name, Server: s.Name}] = s.Address
			}
			if s.Of != "" {
				pool := state.ServerKey{Backend: b.Name, Server: s.Of}
				h.members[pool] = append(h.members[pool], s.Name)
			}
		}
	}
	for _, n := range st.Nodes {
		h.dead[n.Name] = !n.Alive
	}
	return h
}

// emptySourceNotes describes the blocks of b whose sources are known to be empty.
func (h Health) emptySourceNotes(b *config.Backend) (words []string) {
	for _, s := range b.Servers {
		if s.Source != nil && h.EmptySources[*s.Source] != "" {
			words = append(words, fmt.Sprintf("%s/%s gets no server from %v: %s", b.Name, s.Name, s.Source, h.EmptySources[*s.Source]))
		}
	}
	return words
}

// missingNameNotes describes the servers of b whose new names do not exist.
func (h Health) missingNameNotes(b *config.Backend) (words []string) {
	for _, s := range b.Servers {
		if h.hasMissingName(b, s) && len(words) < phrase.MaxOutages {
			words = append(words, h.MissingNames[config.ServerObject(b.Name, s.Name)].Summary)
		}
	}
	return words
}

func (h Health) hasMissingName(b *config.Backend, s *config.Server) bool {
	return s.Host != "" && h.MissingNames[config.ServerObject(b.Name, s.Name)].Summary != ""
}

// serving returns those of the named backends of v that have a server for new clients. A server
// that has not been checked at its address yet counts as healthy.
func (h Health) serving(v *state.View, names []string) map[string]bool {
	serving, named := map[string]bool{}, document.Selection{Backends: names}.HasBackend()
	for _, b := range v.Config.Backends {
		if !named(b.Name) {
			continue
		}
		for _, s := range b.Servers {
			if s.Source != nil && h.EmptySources[*s.Source] != "" || h.hasMissingName(b, s) {
				continue
			}
			members := h.members[state.ServerKey{Backend: b.Name, Server: s.Name}]
			if s.Size == 0 || len(members) == 0 {
				members = []string{s.Name}
			}
			for _, name := range members {
				a := v.Admin(b.Name, name)
				address, down := h.down[state.ServerKey{Backend: b.Name, Server: name}]
				down = down && (name != s.Name || address == s.Where())
				if a.State == state.Enabled && !down && (a.Weight > 0 || a.Weight < 0 && s.Weight > 0) {
					serving[b.Name] = true
				}
			}
		}
	}
	return serving
}
