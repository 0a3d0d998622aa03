package events

import (
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// logCursor reads the history and the stored events of successive views as one list, in the order
// of the Raft log.
type logCursor struct {
	change uint64 // the index of the last change that was read
	event  uint64 // the number of the last stored event that was read

	moves map[string]state.Past // by VIP: the last move by an operator
}

// read returns what is new in v, and tells q of the stored events among it. The IDs are the same on
// every node.
func (c *logCursor) read(v *state.View, q *queue, now time.Time) (events []document.Event) {
	changes, stored, first := v.History, v.Events, c.change == 0
	if !first && len(changes) > 0 && changes[0].Index > c.change || c.event > 0 && len(stored) > 0 && stored[0].Number > c.event+1 {
		events = append(events, document.Event{At: now, Kind: document.EventMissed, What: "some events are missing, because there were too many changes at once", Severity: document.Warning})
	}
	for len(changes) > 0 && changes[0].Index <= c.change {
		changes = changes[1:]
	}
	for len(stored) > 0 && stored[0].Number <= c.event {
		stored = stored[1:]
	}
	for len(changes)+len(stored) > 0 {
		if len(changes) == 0 || len(stored) > 0 && stored[0].Index < changes[0].Index {
			q.committed(stored[0], now)
			events = append(events, observedEvent(stored[0]))
			c.event, stored = stored[0].Number, stored[1:]
			continue
		}
		p := changes[0]
		c.change, changes = p.Index, changes[1:]
		p.What, _ = v.Withhold(p)
		e := eventOf(p)
		if e.Kind == document.EventVIP && (!first || v.StoresEvents()) { // a move is listed when it is observed
			c.moves[e.Name] = p
			continue
		}
		if !first && e.At.IsZero() {
			e.At = now
		}
		e.ID = "c" + strconv.FormatUint(p.Index, 10)
		events = append(events, e)
	}
	return events
}

// observation is an event as it is stored: node has seen that subject is in a new state.
func observation(e document.Event, node, subject, is string) state.Event {
	o := state.Event{
		Subject: subject, State: is, Node: node,
		At: e.At, Kind: string(e.Kind), What: e.What, Name: e.Name, Why: e.Why, By: e.By, From: e.From, To: e.To, Severity: string(e.Severity),
	}
	truncate(o.Texts()...)
	return o
}

// observedEvent is the reverse. An observation without a number is not in the log.
func observedEvent(o state.Event) document.Event {
	e := document.Event{
		SeenBy: o.Node, Local: o.Number == 0, State: o.State,
		At: o.At, Kind: document.EventKind(o.Kind), What: o.What, Name: o.Name, Why: o.Why, By: o.By, From: o.From, To: o.To, Severity: document.Severity(o.Severity),
	}
	if e.Code, e.Subject = parseAlarmKey(o.Subject); e.Code != "" {
		e.AlarmKey = o.Subject
	}
	if !e.Local {
		e.ID = "e" + strconv.FormatUint(o.Number, 10)
	}
	return e
}

// eventOf is a change that somebody has asked for. Its words begin with what it is about: "server
// shop/s2: drain".
func eventOf(p state.Past) document.Event {
	e := document.Event{At: p.At, By: p.By, What: p.What, Why: p.Why, Revision: p.Revision, About: string(p.About)}
	kind, rest, _ := strings.Cut(p.What, " ")
	name, _, _ := strings.Cut(rest, " ")
	e.Kind, e.Name = document.EventKind(strings.TrimSuffix(kind, ":")), strings.TrimSuffix(name, ":")
	if e.Kind == document.EventConfig {
		e.Name = ""
		if rest == "" || strings.HasSuffix(kind, ":") {
			e.What = "configuration applied" + strings.TrimPrefix(p.What, kind[:len(document.EventConfig)])
		}
	}
	return e
}
