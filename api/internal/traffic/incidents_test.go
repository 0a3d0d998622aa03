package traffic

import (
	"fmt"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/events"
	"github.com/skeinlb/skein/internal/base/subject"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
)

func TestAnOutageThatOnlyAnAlarmShowsIsAnIncident(t *testing.T) {
	start := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	at := func(hour, second int) time.Time { return start.Add(time.Duration(3600*hour+second) * time.Second) }
	var all []document.Event
	alarm := func(k *fact.Kind, subject string, hour, seconds int) {
		e := document.Event{Code: k.Code, Subject: subject, AlarmKey: k.Code + subject}
		begins, ends := e, e
		begins.At, begins.Severity, begins.What = at(hour, 0), document.Severity(k.Severity), "alarm: "+k.Code
		ends.At = at(hour, seconds)
		all = append(all, begins, ends)
	}
	alarm(fact.ServerFull, "db/s1", 1, 60)
	alarm(fact.AddressNotHeld, "public", 2, 6)
	// A restart is too short, and a failed record harms no client.
	alarm(fact.BackendDown, "shop", 3, 10)
	alarm(fact.RecordFailed, "", 4, 60)
	// Alarms that begin together are one incident.
	alarm(fact.BackendDown, "shop", 5, 60)
	alarm(fact.BackendDown, "blog", 5, 60)
	alarm(fact.ServerFull, "db/s1", 5, 60)
	// The count shows this outage.
	alarm(fact.BackendDown, "shop", 6, 60)
	parts := []*outcome.Joined{outcome.PartOf("lb1", outcome.Incident{Frontend: "web", Site: "shop", Began: at(6, 20), Last: at(6, 60)})}
	for _, in := range events.Incidents(all, at(9, 0), func(subject.Set) []string { return []string{"shop"} }) {
		parts = append(parts, outcome.PartOf("lb1", in))
	}
	var got string
	for _, in := range outcome.Join(parts) {
		doc := describeIncident(in)
		got += fmt.Sprint(doc.Began.Hour(), " ", doc.Kind, doc.Places, in.Unserved, "; ")
	}
	const want = "6 failed[shop]; 5 alarm[blog shop]backend_down; 2 unserved[vip public]address_not_held; 1 alarm[db/s1]server_full; "
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
