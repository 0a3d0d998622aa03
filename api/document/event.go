package document

import "time"

// EventKind is what an event is about, in one word.
type EventKind string

const (
	EventVIP         EventKind = "vip"
	EventNode        EventKind = "node"
	EventServer      EventKind = "server"
	EventConfig      EventKind = "configuration"
	EventCertificate EventKind = "certificate"
	EventList        EventKind = "list"
	EventMap         EventKind = "map"
	EventSplit       EventKind = "split"
	EventSecret      EventKind = "secret"
	EventUser        EventKind = "user"
	EventCluster     EventKind = "cluster"
	EventAlarm       EventKind = "alarm"
	EventIncident    EventKind = "incident" // a message about one was sent
	EventMissed      EventKind = "missed"   // there were others before it that are not kept
)

// Event is something that happened: an operator has changed what is wanted, or a node has seen that
// something is not as it was.
type Event struct {
	ID       string    `json:"id"`          // to go on after it; the same on every node unless the event is local
	At       time.Time `json:"at,omitzero"` // zero: not known
	Kind     EventKind `json:"kind"`
	Name     string    `json:"name,omitempty"` // of what it is about: "public", "lb1", "shop/s2"
	What     string    `json:"what"`           // in words
	Why      string    `json:"why,omitempty"`
	By       string    `json:"by,omitempty"`       // who wanted it
	From     string    `json:"from,omitempty"`     // of a VIP that has moved: the node that had it
	To       string    `json:"to,omitempty"`       // the one that has it now
	Revision uint64    `json:"revision,omitempty"` // of the configuration, if it is about that
	Severity Severity  `json:"severity,omitempty"` // of what is worse than before; "": nothing is
	SeenBy   string    `json:"seen_by,omitempty"`  // the node that has observed it
	Local    bool      `json:"local,omitempty"`    // it could not be replicated, so only the node that has seen it keeps it
	Code     string    `json:"code,omitempty"`     // of an alarm that begins or ends, see Alarm
	Subject  string    `json:"subject,omitempty"`  // of an alarm, see Alarm
	State    string    `json:"state,omitempty"`    // the same for all nodes that observe one change
	AlarmKey string    `json:"-"`                  // the same in all events of one alarm
	About    string    `json:"-"`                  // the objects of a change that concerns several
}

// Events is the document at /v1/events: what happened, in the same order on every node.
type Events struct {
	AsOf   AsOf    `json:"as_of"`
	Events []Event `json:"events"`
}
