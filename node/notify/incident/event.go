package incident

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/internal/base/redact"
	"github.com/skeinlb/skein/state"
)

// A message has the form of an event, both in the outbox and in the replicated state.
// The event's State has the roots, or the word over.
const over = "over"

// Stored returns the event for a message that node has written.
func (m Message) Stored(node string) state.Event {
	e := state.Event{
		Subject: "incident " + m.ID, State: over, Node: node,
		At: m.At.UTC(), Kind: string(document.EventIncident), Name: m.ID, What: m.What, Why: m.Why,
	}
	if !m.Over {
		e.State = strings.Trim(fmt.Sprintf("%x", slices.Sorted(maps.Keys(m.roots))), "[]")
		e.Severity = string(document.Warning)
		if m.Outage {
			e.Severity = string(document.Critical)
		}
	}
	for _, text := range e.Texts() {
		safe := redact.Text(*text)
		*text = strings.ToValidUTF8(safe[:min(len(safe), state.MaxEventText)], "")
	}
	return e
}

// Restore is the inverse of Stored. It returns false for an event of another kind.
func Restore(e state.Event) (Message, bool) {
	m := Message{ID: e.Name, At: e.At, Over: e.State == over, Outage: e.Severity == string(document.Critical), What: e.What, roots: rootSet{}}
	for word := range strings.FieldsSeq(e.State) {
		if root, err := strconv.ParseUint(word, 16, 32); err == nil {
			m.roots[uint32(root)] = true
		}
	}
	return m, e.Kind == string(document.EventIncident)
}
