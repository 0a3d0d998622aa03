package state

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func TestEventsAreStoredOnceAndBounded(t *testing.T) {
	l := remembering(t)
	batch := slices.Repeat([]Event{{What: "down", At: testTime}}, MaxEventBatch)
	for i := range uint64(3) {
		cmd := RecordEvents{Expect: i * MaxEventBatch, Events: batch}
		l.must(cmd)
		if r := l.do(cmd); r.Code != Exists {
			t.Errorf("a retry: %+v, want a refusal", r)
		}
	}
	const last = 3 * MaxEventBatch
	for _, events := range [][]Event{nil, append(batch, Event{}), {{Why: strings.Repeat("x", MaxEventText+1)}}} {
		if r := l.do(RecordEvents{Expect: last, Events: events}); r.Code != Invalid {
			t.Errorf("%d events: %+v, want a refusal", len(events), r)
		}
	}
	restored := New()
	if err := restored.Restore(bytes.NewReader(l.snapshot())); err != nil {
		t.Fatal(err)
	}
	if v := restored.Views().Get(); len(v.Events) != maxEvents || v.LastEvent() != last {
		t.Errorf("a snapshot has %d events up to number %d, want %d up to %d", len(v.Events), v.LastEvent(), maxEvents, last)
	}
}
