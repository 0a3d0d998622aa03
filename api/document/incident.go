package document

import (
	"strings"
	"time"

	"github.com/skeinlb/skein/internal/fact"
)

// Incidents is the document at /v1/incidents.
type Incidents struct {
	AsOf      AsOf          `json:"as_of"`
	Incidents []Incident    `json:"incidents"` // the newest first
	Missing   []MissingPart `json:"missing,omitempty"`
}

// IncidentDocument is one incident with the events around it.
type IncidentDocument struct {
	AsOf AsOf `json:"as_of"`
	Incident
	Timeline []IncidentEvent `json:"timeline"` // from five minutes before it, the oldest first
	Missing  []MissingPart   `json:"missing,omitempty"`
}

// Incident is a span in which clients failed or waited unusually long, for one cause.
type Incident struct {
	ID       string    `json:"id"`
	Kind     string    `json:"kind"` // "failed", "slow", "unserved" if no host has served, or "alarm" if only an alarm shows it
	Frontend string    `json:"frontend"`
	Site     string    `json:"site,omitempty"` // where it began; "": not at one site
	Places   []string  `json:"places"`         // all sites and frontends that it has hit, in words
	Nodes    []string  `json:"nodes"`
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended,omitzero"` // zero: it goes on

	Sites []string `json:"sites,omitempty"` // that its alarm concerns, by the names of their traffic
	Parts []string `json:"parts,omitempty"` // the other IDs under which nodes know it

	Requests    uint64 `json:"requests"`
	Affected    uint64 `json:"affected"`    // of those, have failed or were slow
	Clients     int    `json:"clients"`     // an estimate of those affected
	Extent      string `json:"extent"`      // these numbers in words
	Explanation string `json:"explanation"` // the leading cause, server and path in words

	Causes  []IncidentShare `json:"causes"` // the most frequent first, as in the following
	Paths   []IncidentShare `json:"paths"`
	Servers []IncidentShare `json:"servers"`

	Errors   []IncidentShare `json:"errors"` // in the words of a server or a library
	Statuses []IncidentShare `json:"statuses"`
	Methods  []IncidentShare `json:"methods"`
}

// FailingSite is a site or a frontend whose clients fail on one node now.
type FailingSite struct {
	Incident    string   `json:"incident"` // its ID
	Where       string   `json:"where"`
	Explanation string   `json:"explanation"`
	Roots       []string `json:"roots"` // what may have caused it, in a form that only nodes read

	// Signature says what fails, in a form that only nodes read.
	Signature string `json:"signature,omitempty"`

	Frontend string    `json:"frontend,omitempty"`
	Began    time.Time `json:"began,omitzero"`
	Percent  int       `json:"percent,omitempty"`  // of the latest requests that have failed
	Cause    string    `json:"cause,omitempty"`    // the code of the leading one
	Symptom  string    `json:"symptom,omitempty"`  // the same in words, as in "got 5xx from their server (500)"
	Path     string    `json:"path,omitempty"`     // that most failures share
	Backends []string  `json:"backends,omitempty"` // that the failed requests were meant for
	Servers  []string  `json:"servers,omitempty"`  // the addresses of their servers
	Removed  []string  `json:"removed,omitempty"`  // the sites whose removal explains the failures

	Page       string `json:"page,omitempty"`        // the only one that fails
	OfFrontend bool   `json:"of_frontend,omitempty"` // The incident is that of the site's frontend.
}

// Raises reports whether the alarm of the same node with that code and subject stands for f.
func (f *FailingSite) Raises(code, subject string) bool {
	if code != fact.ClientsFail.Code && code != fact.ClientsUnanswered.Code {
		return false
	}
	frontend, where, ofSite := strings.Cut(subject, " ")
	if f.OfFrontend {
		return subject == f.Frontend
	}
	if !ofSite {
		where = "frontend " + frontend
	}
	return f.Where == where && (f.Frontend == "" || f.Frontend == frontend)
}

// IncidentShare is a part of the affected requests.
type IncidentShare struct {
	Name     string `json:"name"`
	Affected uint64 `json:"affected"`
}

// IncidentEvent is something that happened around an incident. It need not be its cause.
type IncidentEvent struct {
	At   time.Time `json:"at"`
	Kind string    `json:"kind"` // that of an Event, "client" or "incident"
	What string    `json:"what"`

	Elsewhere bool `json:"elsewhere,omitempty"` // It concerns only other sites. Such events come last.
}

// NodeIncidents is one node's part of Incidents, in a form that only nodes read.
type NodeIncidents struct {
	Incidents []byte `json:"incidents"`
	Gaps      []Gap  `json:"gaps,omitempty"`
	Problem   string `json:"problem,omitempty"`
}
