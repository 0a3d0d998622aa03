package incident

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/outcome"
)

// Delivery is one message on its way to one receiver.
type Delivery struct {
	Event document.Event

	receiver string
	entry    Entry // as it was before the attempt
	end      bool
}

func (e Entry) delivery(receiver string, end bool) Delivery {
	m := e.Start.Event
	if end {
		m = e.End.Event
	}
	return Delivery{receiver: receiver, entry: e, end: end, Event: document.Event{
		ID: m.Name + "-" + strconv.FormatInt(m.At.Unix(), 36), At: m.At, Kind: document.EventIncident, Code: "incident",
		Name: m.Name, AlarmKey: m.Name, Severity: document.Severity(m.Severity), What: m.What, Why: m.Why, SeenBy: m.Node,
	}}
}

// Due returns what a receiver has yet to accept, the oldest first. It has at most one message of
// each incident: the end is due only when the start has been accepted.
func (o Outbox) Due(receiver string, now time.Time) (due []Delivery) {
	for _, id := range o.sorted(Entry.latest) {
		e, r := o[id], o[id].Receipts[receiver]
		resolved := r.Ended && maps.Equal(r.Starts, r.Resolved)
		switch {
		case e.closed() && now.Sub(e.latest()) > RetryFor:
		case slices.Contains(e.Start.To, receiver) && len(r.Starts) == 0:
			due = append(due, e.delivery(receiver, false))
		case slices.Contains(e.End.To, receiver) && !resolved:
			due = append(due, e.delivery(receiver, true))
		}
	}
	slices.SortStableFunc(due, func(a, b Delivery) int { return a.Event.At.Compare(b.Event.At) })
	return due
}

// Ongoing returns the starts of the open incidents, unless they are still due.
func (o Outbox) Ongoing(receiver string) (starts []Delivery) {
	for _, id := range o.sorted(Entry.latest) {
		d := o[id].delivery(receiver, false)
		if !o[id].closed() && (d.Starts() > 0 || !slices.Contains(o[id].Start.To, receiver)) {
			starts = append(starts, d)
		}
	}
	return starts
}

// Accepted reports whether any node has delivered d.
func (o Outbox) Accepted(d Delivery) bool {
	r := o[d.Event.Name].Receipts[d.receiver]
	return r.Ended || !d.end && len(r.Starts) > 0
}

// Starts returns how often the receiver has accepted the start of the incident.
func (d Delivery) Starts() (sum int) {
	for _, n := range d.entry.Receipts[d.receiver].Starts {
		sum += n
	}
	return sum
}

// StartSeverity is the same for both messages of an incident.
func (d Delivery) StartSeverity() document.Severity {
	return document.Severity(d.entry.Start.Event.Severity)
}

// OneShot reports whether no end will follow.
func (d Delivery) OneShot() bool { return d.entry.OneShot }

// Receipt returns what to merge into the outbox when node has delivered d.
func (d Delivery) Receipt(node string) Outbox {
	starts := d.entry.Receipts[d.receiver].Starts
	news := Entry{Receipts: map[string]Receipt{d.receiver: {Ended: true, Resolved: starts}}}
	if !d.end {
		news.Receipts[d.receiver] = Receipt{Starts: counts{node: starts[node] + 1}}
		if d.entry.End.exists() { // A node of 0.6.0 may have sent the end before this start.
			news.End.To = []string{d.receiver}
		}
	}
	return Outbox{d.Event.Name: d.entry.merge(news)}
}

// Reported returns the incident that a message or its event has named, as the messages describe
// it. Its Continues is the ID of the same incident in the traffic history, or else the message's.
func (o Outbox) Reported(id string, now time.Time) (_ outcome.Incident, known bool) {
	for name, e := range o {
		if id != name && !strings.HasPrefix(id, name+"-") {
			continue
		}
		start := e.Start.Event
		if !e.Start.exists() {
			start = e.End.Event
		}
		if e.closed() {
			now = e.latest()
		}
		return outcome.Incident{
			Continues: cmp.Or(e.Record, name), Site: "the cluster", Alarm: "notification",
			Began: start.At, Last: now, Ongoing: !e.closed(), Unserved: strings.TrimSuffix(start.What+": "+start.Why, ": "),
		}, true
	}
	return outcome.Incident{}, false
}
