package outcome

import (
	"maps"
	"slices"
	"time"
)

// Signature says what fails in an incident. It has no addresses. Nodes send its JSON to one another.
//
// Most failures count only where the judge remembers a success, and an outage leaves none to a new
// agent or to the node that takes the VIP. A signature stands in for those successes, so that
// neither a restart nor a move ends an incident.
type Signature struct {
	Frontend string    `json:"frontend"`
	Site     string    `json:"site"`
	Cause    Cause     `json:"cause"`
	Paths    []string  `json:"paths,omitempty"`
	Clients  Distinct  `json:"clients"`
	Began    time.Time `json:"began"`

	ID      string   `json:"id,omitempty"`
	Removed []string `json:"removed,omitempty"`
}

// Signature returns what fails in the incident.
func (in *Incident) Signature() Signature {
	return Signature{in.Frontend, in.Site, in.Cause(), in.Paths.Ranked(), in.Clients, in.Began, in.ID(), in.Removed}
}

// inheritance has the incidents of other agents, by frontend and site.
type inheritance map[scope]*inherited

type inherited struct {
	Signature
	seen time.Time // when it was last known to go on
}

// Inherit tells the judge of an incident that another agent had at the given time.
func (j *Judge) Inherit(seen time.Time, s Signature) {
	key := scope{frontend: s.Frontend, site: s.Site}
	if known := j.inherited[key]; known != nil && known.seen.After(seen) {
		return
	}
	j.inherited[key] = &inherited{s, seen}
	if r := &j.rejections; s.Cause == NewlyRejected && (r.frontends == nil || s.Began.Sub(r.changed) >= blameFor) {
		r.frontends, r.changed = map[string]*aftermath{}, s.Began // The revision is older than this agent.
	}
}

// continuedBy returns the incident of another agent that a new one continues, or a zero Signature.
func (all inheritance) continuedBy(key scope, began time.Time) Signature {
	if in := all[key]; in != nil && began.Sub(in.seen) <= Relapse {
		return in.Signature
	}
	return Signature{}
}

// expire drops the incidents that neither another agent nor this one has had for some time.
func (all inheritance) expire(now time.Time, open map[scope]*trouble) {
	maps.DeleteFunc(all, func(key scope, in *inherited) bool {
		return open[key] == nil && now.Sub(in.seen) > quietAge
	})
}

// covers reports whether an attempt that has failed for cause continues an inherited incident. Once
// its site has served again, only the incident's own paths do.
func (all inheritance) covers(m *memory, cause Cause, c *Cell, a *Attempt) bool {
	for _, site := range [...]string{c.Site, c.Frontend} {
		in := all[scope{frontend: c.Frontend, site: site}]
		if in == nil || in.Cause != cause {
			continue
		}
		clients := in.Clients
		if isNew := clients.Add(HashClient(a.Client)); isNew {
			continue
		}
		if usual := m.habitAt(&c.Place); usual == nil || usual.last.Before(in.Began) || slices.Contains(in.Paths, a.Path) {
			return true
		}
	}
	return false
}
