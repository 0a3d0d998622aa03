package single

import (
	"encoding/json"

	"github.com/skeinlb/skein/healthcheck"
)

// inheritance is what a process passes to its successor in an upgrade, as JSON.
type inheritance struct {
	Synced bool    `json:"synced"`
	Gates  []*gate `json:"gates"`

	Roles map[string]roles `json:"roles,omitempty"`
	Held  []heldServer     `json:"held,omitempty"`
}

// heldServer is an entry of primaries.held.
type heldServer struct {
	healthcheck.Key
	Why string
}

// HandOver returns the state for a successor, after Run has returned. If the successor takes longer
// than a lease, this process closes its backends.
func (s *Switch) HandOver() []byte {
	i := inheritance{Synced: s.synced, Roles: s.primaries.roles.Get()}
	for key, why := range s.primaries.held {
		i.Held = append(i.Held, heldServer{key, why})
	}
	for _, g := range s.gates {
		i.Gates = append(i.Gates, g)
	}
	state, _ := json.Marshal(i) // Its types cannot fail.
	return state
}

// inherit opens what the predecessor had open, before the engine accepts its first client.
func (s *Switch) inherit(state []byte) {
	var i inheritance
	if json.Unmarshal(state, &i) != nil {
		return // The backends open as after a restart.
	}
	s.synced = i.Synced
	s.primaries.restore(i.Roles)
	s.primaries.stepped, s.primaries.held = s.started, map[healthcheck.Key]string{}
	for _, h := range i.Held {
		s.primaries.held[h.Key] = h.Why
	}
	s.opts.Plane.Exclude(s.primaries.held)
	for _, g := range i.Gates {
		g.learned, g.wellAt = s.started, s.started
		g.Until = s.started.Add(min(g.Until.Sub(s.started), lease)) // The wall clock may have jumped.
		s.gates[g.Backend] = g
		s.opts.Plane.Choose(g.Backend, g.Open.Server, g.Open.Address)
	}
}
