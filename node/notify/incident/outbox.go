package incident

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/skeinlb/skein/state"
)

// The bounds of an Outbox. docs/reference/notifications.md states them.
const (
	maxOpen, maxClosed = 256, 128
	// RetryFor is how long after the end of an incident its messages are still delivered.
	RetryFor = 72 * time.Hour
)

// Outbox has the messages of the recent incidents by ID, and which receivers have accepted them.
// It is immutable. Its JSON is stored on disk and sent to other nodes, so fields keep their names.
//
// Every node has a copy. An entry only ever gains information, so copies can be merged in any
// order and any number of times, without a leader. Delivered entries stay, because they keep a
// node with an old copy from sending them again.
type Outbox map[string]Entry

// Entry is one incident. Its start is missing if this node has only learned of its end.
type Entry struct {
	Start, End Envelope `json:",omitzero"`

	OneShot  bool               `json:",omitempty"` // It has no end, and becomes no event.
	Sites    string             `json:",omitempty"` // See Message.
	Record   string             `json:",omitempty"` // See Message.
	Receipts map[string]Receipt `json:",omitempty"` // by receiver
}

// Envelope is a message with its receivers.
type Envelope struct {
	Event state.Event
	// To has the names of notify blocks. It is empty in a message that is known only from the
	// cluster's events.
	To     []string `json:",omitempty"`
	Stored bool     `json:",omitempty"` // The cluster's events have it.
}

// Receipt records what one receiver has accepted of an incident.
//
// A node that is cut off may deliver the start again after another has delivered the end, which
// reopens a pager's alert. So the end counts only while Resolved equals Starts.
type Receipt struct {
	Starts   counts `json:",omitempty"`
	Ended    bool   `json:",omitempty"`
	Resolved counts `json:",omitempty"` // the starts that preceded an accepted end
}

// counts has the number of deliveries by node.
type counts map[string]int

func (e Envelope) exists() bool { return e.Event.Subject != "" }

func (e Entry) closed() bool { return e.OneShot || e.End.exists() }

func (e Entry) latest() time.Time { return cmp.Or(e.End.Event.At, e.Start.Event.At) }

// Merge returns all that o and other contain, less the oldest entries beyond the bounds.
func (o Outbox) Merge(other Outbox) Outbox {
	all := mergeMaps(o, other, Entry.merge)
	// Receipts play no part here. Otherwise a node could drop a delivered entry, and get it back
	// as undelivered from a peer.
	room := map[bool]int{false: maxOpen, true: maxClosed}
	for _, id := range slices.Backward(all.sorted(Entry.latest)) {
		closed := all[id].closed()
		room[closed]--
		if room[closed] < 0 {
			delete(all, id)
		}
	}
	return all
}

func (e Entry) merge(o Entry) Entry {
	return Entry{
		Start: e.Start.merge(o.Start), End: e.End.merge(o.End),
		OneShot: e.OneShot || o.OneShot, Sites: max(e.Sites, o.Sites), Record: max(e.Record, o.Record),
		Receipts: mergeMaps(e.Receipts, o.Receipts, Receipt.merge),
	}
}

// merge keeps the earlier text, because both sides of a partition may end one incident.
func (e Envelope) merge(o Envelope) Envelope {
	earlier := cmp.Or(o.Event.At.Compare(e.Event.At), cmp.Compare(o.Event.Node, e.Event.Node)) < 0
	if !e.exists() || o.exists() && earlier {
		e.Event = o.Event
	}
	e.To = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.To, o.To))))
	e.Stored = e.Stored || o.Stored
	return e
}

func (r Receipt) merge(o Receipt) Receipt {
	larger := func(a, b int) int { return max(a, b) }
	return Receipt{
		Starts:   mergeMaps(r.Starts, o.Starts, larger),
		Ended:    r.Ended || o.Ended,
		Resolved: mergeMaps(r.Resolved, o.Resolved, larger),
	}
}

func mergeMaps[M ~map[string]V, V any](a, b M, merge func(V, V) V) M {
	all := M{}
	maps.Copy(all, a)
	for key, value := range b {
		all[key] = merge(all[key], value)
	}
	return all
}

// sorted returns the IDs in an order that is the same on every node.
func (o Outbox) sorted(by func(Entry) time.Time) []string {
	return slices.SortedFunc(maps.Keys(o), func(a, b string) int {
		return cmp.Or(by(o[a]).Compare(by(o[b])), cmp.Compare(a, b))
	})
}

// Unstored returns the oldest messages that the cluster's events lack.
func (o Outbox) Unstored() (events []state.Event) {
	for _, id := range o.sorted(Entry.latest) {
		for _, e := range []Envelope{o[id].Start, o[id].End} {
			if e.exists() && !e.Stored && !o[id].OneShot {
				events = append(events, e.Event)
			}
		}
	}
	return events[:min(len(events), state.MaxEventBatch)]
}

// FromEvents returns the messages among the cluster's events.
func FromEvents(stored []state.Event) Outbox {
	o := Outbox{}
	for _, e := range stored {
		if m, ok := Restore(e); ok {
			e.Number, e.Index = 0, 0
			o.add(m, Envelope{Event: e, Stored: true})
		}
	}
	return o
}

// add is only for an Outbox that is still being built.
func (o Outbox) add(m Message, e Envelope) {
	entry := Entry{Start: e, Sites: m.Sites, Record: m.Record, OneShot: m.oneShot}
	if m.Over {
		entry = Entry{End: e}
	}
	o[m.ID] = o[m.ID].merge(entry)
}
