package events

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// A state must last so long before it is an event. Nodes notice a failed server one after the
// other, and a VIP has no holder for a moment while it moves.
const (
	settleAlarm  = time.Second
	settlePartly = 5 * time.Second
	settleSilent = 5 * time.Second // for a node that sends heartbeats, but whose API does not respond
)

// forgetAfter is how long a subject may be absent from statuses before it counts as new again.
const forgetAfter = time.Hour

// detector remembers the state of every subject, and reports its changes. The zero value is ready.
type detector struct {
	subjects map[string]*subject   // by key
	settling int                   // the number of subjects with a candidate state
	asked    map[string]state.Past // by VIP: the last move by an operator
	late     []string              // nodes whose reports are overdue, so they may be down

	started time.Time            // the time of the first status
	paused  map[string]time.Time // by node: the end of its last reported pause
}

// subject is a node, VIP, server, certificate or alarm whose state is tracked.
type subject struct {
	state     string         // the state that was reported last
	candidate string         // a different state that has not lasted long enough; "": none
	since     time.Time      // when candidate was first seen
	lastSeen  time.Time      // when a status last had the subject
	alarm     document.Alarm // zero unless the subject is an alarm
}

// reading is the state of one subject in one status.
type reading struct {
	key     string
	state   string
	initial string        // the state assumed for a new subject; "": state, so there is no event
	delay   time.Duration // how long state must last before it is an event
	event   func(was string) document.Event
	alarm   document.Alarm
}

// readings returns all readings of s, in the order of their events. Those that depend on the known
// subjects are made at once, before detect changes any.
func (o *detector) readings(s *document.Status) iter.Seq[reading] {
	parts := []iter.Seq[reading]{
		slices.Values(slices.Concat(o.nodes(s), o.vips(s), o.pauses(s), retakes(s))),
		servers(s),
		slices.Values(slices.Concat(certificates(s), o.alarms(s))),
	}
	return func(yield func(reading) bool) {
		for _, part := range parts {
			for r := range part {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// detect returns what has changed since the previous status. The first status is the baseline.
func (o *detector) detect(s *document.Status) (events []state.Event) {
	now := s.AsOf.At
	o.settling = 0
	if o.subjects == nil {
		o.subjects, o.paused, o.started = map[string]*subject{}, map[string]time.Time{}, now
	}
	for f := range o.readings(s) {
		known := o.subjects[f.key]
		if known == nil {
			known = &subject{state: cmp.Or(f.initial, f.state)}
			o.subjects[f.key] = known
		}
		known.lastSeen, known.alarm = now, f.alarm
		if f.state == known.state {
			known.candidate = ""
			continue
		}
		if f.state != known.candidate {
			known.candidate, known.since = f.state, now
		}
		if now.Sub(known.since) < f.delay {
			o.settling++
			continue
		}
		e := f.event(known.state)
		known.state, known.candidate = f.state, ""
		if e.What != "" {
			e.At = now
			events = append(events, observation(e, s.AsOf.Node, f.key, f.state))
		}
	}
	maps.DeleteFunc(o.subjects, func(_ string, known *subject) bool { return now.Sub(known.lastSeen) > forgetAfter })
	return events
}
