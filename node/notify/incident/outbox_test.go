package incident

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// deliver accepts all that is due, and returns its texts.
func deliver(o Outbox, at int) (texts []string) {
	for due := o.Due("chat", second(at)); len(due) > 0; due = o.Due("chat", second(at)) {
		texts = append(texts, due[0].Event.What)
		o = o.Merge(due[0].Receipt("lb1"))
	}
	return texts
}

// A node of 0.6.0 sends its messages itself, and leaves only events.
func TestAnIncidentThatAnOlderNodeHasBegunIsOnlyEnded(t *testing.T) {
	o := FromEvents([]state.Event{Message{ID: "a", At: midnight, Outage: true, What: "outage: clients of shop fail"}.Stored("old")})
	r := Reporter{Node: "lb1"}
	for _, at := range []int{0, 300} {
		o = o.Merge(r.Report(second(at), o, &document.Status{}, []string{"chat"}))
	}
	want := "[RESOLVED: the outage reported at 00:00 UTC has been over for 5 minutes (was: clients of shop fail)]"
	if got := fmt.Sprint(deliver(o, 300)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnOlderNodesEndIsRepeatedAfterALateStart(t *testing.T) {
	o := FromEvents([]state.Event{Message{ID: "a", At: second(300), Over: true, What: "end"}.Stored("old")})
	start := Message{ID: "a", At: midnight, What: "start"}
	o.add(start, Envelope{Event: start.Stored("lb1"), To: []string{"chat"}})
	if got := fmt.Sprint(deliver(o, 400)); got != "[start end]" {
		t.Errorf("got %s", got)
	}
}

func TestTheOutboxKeepsTheNewestAndTheOpenIncidents(t *testing.T) {
	o := Outbox{}
	for i := range maxClosed + 11 {
		m := Message{ID: fmt.Sprint(i), At: second(i), What: fmt.Sprint(i), Over: i > 0}
		o.add(m, Envelope{Event: m.Stored("lb1"), To: []string{"chat"}})
	}
	o = o.Merge(nil)
	if due := o.Due("chat", second(hour)); len(due) != maxClosed+1 || due[0].Event.What != "0" || due[1].Event.What != "11" {
		t.Errorf("%d are due, first %v", len(due), due[:2])
	}
	if got := fmt.Sprint(deliver(o, 73*hour)); got != "[0]" {
		t.Errorf("after three days, %s are due", got)
	}
}

func TestTheStoredFormatStaysReadable(t *testing.T) {
	const file = `{"a": {
		"Start": {"Event": {"Subject": "incident a", "Name": "a", "At": "2026-03-01T00:00:00Z", "What": "start"}, "To": ["chat"], "Stored": true},
		"End": {"Event": {"Subject": "incident a", "Name": "a", "At": "2026-03-01T00:05:00Z", "What": "end"}, "To": ["chat"]},
		"Receipts": {"chat": {"Starts": {"lb1": 1, "lb2": 1}, "Ended": true, "Resolved": {"lb1": 1}}}}}`
	var o Outbox
	if err := json.Unmarshal([]byte(file), &o); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(deliver(o, hour), len(o.Unstored())); got != "[end] 1" {
		t.Errorf("got %s", got)
	}
}
