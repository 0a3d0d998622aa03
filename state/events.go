package state

import (
	"slices"
	"time"
)

// eventsLevel is the level that brought RecordEvents.
const eventsLevel = 4

// Limits of the stored events, which every snapshot contains.
const (
	maxEvents     = 500
	MaxEventBatch = 250  // events in one RecordEvents
	MaxEventText  = 1000 // bytes in each text of an Event
)

// Event is something that a node has observed. It is stored so that all nodes list events in the same order. No decision depends on it.
type Event struct {
	Number uint64 `json:",omitempty"` // from 1, without gaps; set by the machine
	Index  uint64 `json:",omitempty"` // of the command; set by the machine

	// Two nodes that observe the same change give it the same Subject and State: "server shop/s1", "down".
	Subject, State string

	Node       string    // that has observed it
	At         time.Time // by that node's clock
	Kind, What string

	Name, Why, By, From, To, Severity string `json:",omitempty"`
}

// Texts returns the fields to which MaxEventText applies.
func (e *Event) Texts() []*string {
	return []*string{&e.Subject, &e.State, &e.Node, &e.Kind, &e.What, &e.Name, &e.Why, &e.By, &e.From, &e.To, &e.Severity}
}

// RecordEvents appends events, if the newest stored one still has the number Expect. So neither a retry nor a second node stores an event twice.
type RecordEvents struct {
	Expect uint64
	Events []Event
}

func (RecordEvents) isCommand() {}

// StoresEvents reports whether all members know RecordEvents.
func (v *View) StoresEvents() bool { return v.Level() >= eventsLevel }

// LastEvent returns the number of the newest event, or 0.
func (v *View) LastEvent() uint64 {
	if len(v.Events) == 0 {
		return 0
	}
	return v.Events[len(v.Events)-1].Number
}

func (v *View) recordEvents(c RecordEvents) Result {
	switch {
	case c.Expect != v.LastEvent():
		return refuse(Exists, "the newest event is %d, not %d", v.LastEvent(), c.Expect)
	case len(c.Events) == 0 || len(c.Events) > MaxEventBatch:
		return refuse(Invalid, "a command has 1 to %d events, not %d", MaxEventBatch, len(c.Events))
	}
	all := slices.Clone(v.Events)
	for i, e := range c.Events {
		if slices.ContainsFunc(e.Texts(), func(text *string) bool { return len(*text) > MaxEventText }) {
			return refuse(Invalid, "a text of an event has more than %d bytes", MaxEventText)
		}
		e.Number, e.Index, e.At = c.Expect+uint64(i)+1, v.Index, e.At.UTC()
		all = append(all, e)
	}
	v.Events = all[max(0, len(all)-maxEvents):]
	return Result{}
}
