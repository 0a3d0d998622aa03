package events

import (
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// Listing is a journal as people read it: with the local events of the other node of a pair, and
// with each change once. Notifications and the log follow the journal itself, because the other
// node has reported its events already.
type Listing struct {
	Journal Journal
	events  []document.Event
	others  []document.Event
}

// NewListing merges the local events of another node into j, in the order of time.
func NewListing(j Journal, others []document.Event) Listing {
	all, rest := make([]document.Event, 0, len(j.events)+len(others)), others
	for _, e := range j.events {
		for len(rest) > 0 && rest[0].At.Before(e.At) {
			all, rest = append(all, rest[0]), rest[1:]
		}
		all = append(all, e)
	}
	return Listing{j, withoutRepeats(append(all, rest...)), others}
}

// Continued returns the listing of a later journal for a reader that follows l. That reader gets no
// later events of the other node, so they must not displace this node's own view of a change.
func (l Listing) Continued(j Journal) Listing { return NewListing(j, l.others) }

// LocalTo returns the events that a node has seen, and could not replicate.
func LocalTo(node string, all []document.Event) []document.Event {
	return slices.DeleteFunc(append([]document.Event{}, all...), func(e document.Event) bool { return !e.Local || e.SeenBy != node })
}

// withoutRepeats drops the second node's observation of a change. The log has each change once, but
// a node that was frozen finds a failover that the other one has listed as local.
func withoutRepeats(all []document.Event) []document.Event {
	type subject struct {
		kind                document.EventKind
		name, code, subject string
	}
	last := map[subject]document.Event{}
	return slices.DeleteFunc(all, func(e document.Event) bool {
		if e.SeenBy == "" {
			return false
		}
		key := subject{e.Kind, e.Name, e.Code, e.Subject}
		before, known := last[key]
		// A much later event is a new change, after a change back that no agent has seen.
		twoViews := known && before.SeenBy != e.SeenBy && (before.Local || e.Local) && e.At.Sub(before.At) < forgetAfter
		if twoViews && sameChange(before, e) {
			return true
		}
		last[key] = e
		return false
	})
}

// sameChange compares two events of one subject. Without a state, each event is a change of its own.
func sameChange(a, b document.Event) bool {
	if a.To != "" {
		return a.From == b.From && a.To == b.To
	}
	return a.State != "" && a.State == b.State
}

// All returns the events, the oldest first. The caller must not change them.
func (l Listing) All() []document.Event { return l.events }

// After is Journal.After for the listed events.
func (l Listing) After(id string, now time.Time) []document.Event {
	if i := slices.IndexFunc(l.events, func(e document.Event) bool { return e.ID == id }); i >= 0 || id == "" {
		return l.events[i+1:]
	}
	return l.AfterInJournal(id, now) // It knows whether the ID is that of a repeat, or too old.
}

// AfterInJournal returns the listed events that the journal has got after one of its own.
func (l Listing) AfterInJournal(id string, now time.Time) []document.Event {
	rest := l.Journal.After(id, now)
	if len(rest) > len(l.Journal.events) { // It begins with an event of the kind "missed".
		return append([]document.Event{rest[0]}, l.events...)
	}
	return slices.DeleteFunc(slices.Clone(rest), func(e document.Event) bool {
		return e.Kind != document.EventMissed && !slices.ContainsFunc(l.events, func(listed document.Event) bool { return listed.ID == e.ID })
	})
}
