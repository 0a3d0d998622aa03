package events

import (
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

func idsOf(events []document.Event) (ids []string) {
	for _, e := range events {
		ids = append(ids, e.ID)
	}
	return ids
}

func TestOnlyItsOwnUnreplicatedEventsAreLocalToANode(t *testing.T) {
	all := []document.Event{
		{ID: "replicated", SeenBy: "lb1"},
		{ID: "own", SeenBy: "lb1", Local: true},
		{ID: "other", SeenBy: "lb2", Local: true},
	}
	if got := idsOf(LocalTo("lb1", all)); !slices.Equal(got, []string{"own"}) {
		t.Errorf("got %q, want only own", got)
	}
}

func TestAReaderThatResumesGetsNoRepeatOfTheOtherNodesEvent(t *testing.T) {
	at := time.UnixMilli(1e12)
	first := document.Event{ID: "first", At: at, Name: "public", From: "lb1", To: "lb2"}
	repeat := first
	first.SeenBy, first.Local = "lb2", true
	repeat.ID, repeat.SeenBy, repeat.At = "repeat", "lb1", at.Add(time.Second)
	j := NewJournal(at).With([]document.Event{{ID: "read", At: at}, repeat, {ID: "new", At: repeat.At}})
	l := NewListing(j, []document.Event{first})
	if got := idsOf(l.AfterInJournal("read", repeat.At)); !slices.Equal(got, []string{"new"}) {
		t.Errorf("got %q, want only new", got)
	}
}

func TestAFollowerGetsAFailoverOnce(t *testing.T) {
	at := time.UnixMilli(1e12)
	other := document.Event{ID: "other", At: at, Name: "public", From: "lb1", To: "lb2", SeenBy: "lb2", Local: true}
	own := document.Event{ID: "own", At: at.Add(time.Second), Name: "public", From: "lb1", To: "lb2", SeenBy: "lb1"}
	j := NewJournal(at).With([]document.Event{{ID: "read", At: at}})
	for want, known := range map[string][]document.Event{"own": nil, "other": {other}} {
		l := NewListing(j, known)
		later := l.Continued(j.With([]document.Event{own})).AfterInJournal("read", own.At)
		if got := idsOf(slices.Concat(l.All(), later)); !slices.Equal(got, []string{"read", want}) {
			t.Errorf("got %q, want read and %s", got, want)
		}
	}
}
