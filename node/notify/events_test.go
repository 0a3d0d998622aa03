package notify

import (
	"strings"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
)

// One node tells; whoever takes over tells what the one before may have missed, and nothing that is old.
func TestWhoseTurnItIsToTell(t *testing.T) {
	begin := time.Unix(1000, 0)
	turn := turn{since: begin}
	for _, c := range []struct {
		at     int
		speaks bool
		events string
		want   string
	}{
		{0, true, "old", ""}, // from before the agent began
		{1, true, "a b", "a b"},
		{2, false, "c", ""},
		{4, false, "d", ""},
		{6, true, "e", "d e"},
		{7, true, "", ""},
	} {
		now := begin.Add(time.Duration(c.at) * time.Second)
		var events []document.Event
		for _, what := range strings.Fields(c.events) {
			e := document.Event{What: what, At: now}
			if what == "old" {
				e.At = begin.Add(-time.Second)
			}
			events = append(events, e)
		}
		var got []string
		for _, e := range turn.take(now, c.speaks, events) {
			got = append(got, e.What)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("at %ds: tells %v, want %q", c.at, got, c.want)
		}
	}
}

func TestAnEventAsItIsTold(t *testing.T) {
	m := eventMessage("lb2", document.Event{ID: "x-1", Kind: document.EventVIP, Name: "public", What: "vip public moved from lb1 to lb2", Why: "lb1 does not\nrespond", From: "lb1", To: "lb2"}, time.Now()).render(nil)
	want := `{"text":"vip public moved from lb1 to lb2: lb1 does not respond","node":"lb2","event":{"id":"x-1","kind":"vip","name":"public","what":"vip public moved from lb1 to lb2","why":"lb1 does not\nrespond","from":"lb1","to":"lb2"}}`
	if string(m.Body) != want {
		t.Errorf("got  %s\nwant %s", m.Body, want)
	}
}

func TestTheEndOfAnAlarmResolvesItsIncident(t *testing.T) {
	e := document.Event{ID: "e1", Kind: document.EventAlarm, Severity: document.Critical, AlarmKey: "k"}
	begin := eventMessage("lb1", e, time.Now()).values()
	e.ID, e.Severity = "e2", ""
	end := eventMessage("lb1", e, time.Now()).values()
	if begin["action"] != "trigger" || end["action"] != "resolve" || begin["key"] != end["key"] || end["severity"] != "info" {
		t.Errorf("the beginning is %v, and the end %v", begin, end)
	}
}
