package outcome

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"
)

// Incident is a span in which the clients of a site failed, or waited unusually long. The record
// stores it as JSON, and nodes send it to one another.
type Incident struct {
	Frontend string    `json:"frontend"`
	Site     string    `json:"site"` // It equals Frontend if the incident is not that of one site.
	Slow     bool      `json:"slow,omitempty"`
	Began    time.Time `json:"began"`
	Last     time.Time `json:"last"` // of its failures
	Ongoing  bool      `json:"ongoing,omitempty"`

	// Continues is the ID under which another agent has had the incident before.
	Continues string `json:"continues,omitempty"`
	// Removed has the sites that were in use when a revision took them from this frontend.
	Removed []string `json:"removed,omitempty"`

	Attempts  uint64   `json:"attempts"`
	Affected  uint64   `json:"affected"`
	Clients   Distinct `json:"clients"` // of the affected attempts, as are the following
	Causes    Shares   `json:"causes"`
	Paths     Shares   `json:"paths,omitempty"`
	Backends  Shares   `json:"backends,omitempty"`
	Servers   Shares   `json:"servers,omitempty"`
	Listeners Shares   `json:"listeners,omitempty"`
	Errors    Shares   `json:"errors,omitempty"` // See Cell.Detail.
	Statuses  Shares   `json:"statuses,omitempty"`
	Methods   Shares   `json:"methods,omitempty"`

	// Addresses are those of the servers that most failures were meant for.
	Addresses []string `json:"addresses,omitempty"`
	// Unserved is why clients were not served, if no count shows that. Such an incident is not
	// stored. Alarm is the code of the alarm that shows it, or "" if no host has served.
	Unserved string `json:"-"`
	Alarm    string `json:"-"`
	// Sites are the names of the traffic that such an incident concerns, as far as that is known.
	Sites []string `json:"-"`

	FirstCause Cause   `json:"first_cause"` // The leading one when it was found.
	Surges     []Surge `json:"surges,omitempty"`
	Notes      []Note  `json:"notes,omitempty"`
}

// Note is an event of the cluster around an incident.
type Note struct {
	At   time.Time `json:"at"`
	Kind string    `json:"kind"`
	What string    `json:"what"`

	About string `json:"about,omitempty"` // It has the subjects of the event, one on each line.
}

// Lead is how long before an incident the notes and surges begin.
const Lead = 5 * time.Minute

// ID returns a short name that does not change while the incident goes on, even with another
// agent. The parts of different agents differ in Began.
func (in *Incident) ID() string {
	if in.Continues != "" {
		return in.Continues
	}
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Appendln(nil, in.Frontend, in.Site, in.Slow, in.Began.UnixMilli())))
}

func (in *Incident) add(w witness) {
	n := w.weight + w.others
	in.Affected += n
	in.Clients.Add(HashClient(w.client))
	in.Causes.Add(string(w.cause), n)
	in.Paths.Add(w.path, n)
	in.Backends.Add(w.place.Backend, n)
	in.Servers.Add(w.place.Server, n)
	in.Listeners.Add(w.place.Listener, n)
	in.Errors.addError(w.detail, n)
	in.Statuses.Add(w.place.status(), n)
	in.Methods.Add(w.place.Method, n)
}

func (in *Incident) shares() [8]*Shares {
	return [...]*Shares{&in.Causes, &in.Paths, &in.Backends, &in.Servers, &in.Listeners, &in.Errors, &in.Statuses, &in.Methods}
}

func (in *Incident) addCounts(o *Incident) {
	in.Affected += o.Affected
	in.Attempts = max(in.Attempts+o.Attempts, in.Affected)
	in.Clients.Merge(&o.Clients)
	for i, s := range in.shares() {
		if s != &in.Errors {
			s.Merge(*o.shares()[i])
		}
	}
	for _, text := range o.Errors.Ranked() {
		in.Errors.addError(text, o.Errors[text])
	}
}

// Clone returns a copy that shares nothing with in.
func (in *Incident) Clone() Incident {
	c := *in
	for _, s := range c.shares() {
		*s = maps.Clone(*s)
	}
	c.Surges, c.Notes = slices.Clone(c.Surges), slices.Clone(c.Notes)
	c.Removed = slices.Clone(c.Removed)
	return c
}

// Cause returns the most frequent cause.
func (in *Incident) Cause() Cause { return Cause(cmp.Or(in.Causes.Ranked()...)) }

// Where names the site or the frontend.
func (in *Incident) Where() string {
	if in.Unserved != "" {
		return cmp.Or(in.Site, "all sites")
	}
	if in.Site == in.Frontend {
		return "frontend " + in.Frontend
	}
	return in.Site
}

// AffectedClients estimates the number of clients. Each has at least one affected attempt, and
// these are counted exactly.
func (in *Incident) AffectedClients() int { return min(in.Clients.Count(), int(in.Affected)) }

// Extent says how many were affected.
func (in *Incident) Extent() string {
	if in.Alarm != "" {
		return "the effect on clients is unknown"
	}
	if in.Unserved != "" {
		return "all nodes were down"
	}
	what, how, who := "requests", "failed", "1 client"
	if len(in.Paths) == 0 {
		what = "attempts"
	}
	if in.Slow {
		how = "were slow"
	}
	if n := in.AffectedClients(); n > 1 {
		who = fmt.Sprintf("about %d clients", n)
	}
	return fmt.Sprintf("%d of %d %s %s, for %s", in.Affected, in.Attempts, what, how, who)
}

// Server returns the one server that has nearly all failures, or "". Of few failures, one of two
// equal servers often has most.
func (in *Incident) Server() string {
	if server := in.Servers.Most(in.Affected); 10*in.Servers[server] >= 9*in.Affected {
		return server
	}
	return ""
}

// Symptom describes the leading cause with its detail, as the predicate of a sentence.
func (in *Incident) Symptom() string {
	cause := in.Cause()
	text := cause.Text()
	if detail := cmp.Or(in.Errors.Ranked()...); 3*in.Errors[detail] > in.Affected {
		text += " (" + detail + ")"
	} else if status := in.Statuses.Most(in.Affected); status != "" && (cause == Status4xx || cause == Status5xx) {
		text += " (" + status + ")"
	}
	return text
}

// Path returns the path that most of the affected share, or "". It has their method if that writes.
func (in *Incident) Path() string {
	path := in.Paths.Most(in.Affected)
	if p := (Place{Method: in.Methods.Most(in.Affected)}); path != "" && p.writing() {
		return p.Method + " " + path
	}
	return path
}

// Explanation names the leading cause, and the server and path that most of the affected share.
func (in *Incident) Explanation() string {
	if in.Unserved != "" {
		return in.Unserved
	}
	text := fmt.Sprintf("%d %% %s", 100*in.Causes[string(in.Cause())]/max(in.Affected, 1), in.Symptom())
	if server := in.Server(); server != "" {
		text += ", at server " + server
	} else if backend := in.Backends.Most(in.Affected); backend != "" {
		text += ", at backend " + backend
	} else if len(in.Addresses) == 1 {
		text += ", at server " + in.Addresses[0]
	} else if listener := in.Listeners.Most(in.Affected); listener != "" {
		text += ", at " + listener
	}
	if path := in.Path(); path != "" {
		text += "; most were " + path
	}
	return text
}

// ForgetClients removes the addresses of the surges before a time, and reports whether it had any.
func (in *Incident) ForgetClients(before time.Time) (had bool) {
	for i := range in.Surges {
		if s := &in.Surges[i]; s.Client != "" && s.At.Before(before) {
			s.Client, had = "", true
		}
	}
	return had
}

// These bound the notes of one incident.
const maxNotes, maxNoteLength = 30, 300

// NearestNotes returns the notes that are nearest to a time, without repetitions and in order.
func NearestNotes(all []Note, to time.Time) []Note {
	for i := range all {
		all[i].What = strings.ToValidUTF8(all[i].What[:min(len(all[i].What), maxNoteLength)], "")
	}
	slices.SortFunc(all, func(a, b Note) int {
		return cmp.Or(cmp.Compare(a.At.Sub(to).Abs(), b.At.Sub(to).Abs()), cmp.Compare(a.What, b.What))
	})
	all = slices.CompactFunc(all, func(a, b Note) bool { return a.What == b.What && a.At.Sub(b.At).Abs() < time.Second })
	all = all[:min(len(all), maxNotes)]
	slices.SortStableFunc(all, func(a, b Note) int { return a.At.Compare(b.At) })
	return all
}
