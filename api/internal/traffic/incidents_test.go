package traffic

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/events"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/subject"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
	"github.com/skeinlb/skein/state"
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

func TestATimelineBeginsWithWhatConcernsItsSite(t *testing.T) {
	conf, found := config.Parse("edge.hcl", []byte("site \"http://shop.test\" { servers = \"192.0.2.1:80\" }\n"+
		"site \"http://blog.test\" { servers = \"192.0.2.2:80\" }\n"))
	if conf == nil {
		t.Fatal(found)
	}
	began := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	all := []document.Event{
		{At: began.Add(-3 * time.Minute), Kind: document.EventServer, Name: "shop.test/192.0.2.1:80", What: "the shop's server"},
		{At: began.Add(-2 * time.Minute), Kind: document.EventNode, Name: "lb2", What: "a node"},
	}
	for i := range 40 { // These are nearer, and more than a timeline has.
		all = append(all, document.Event{At: began.Add(-time.Duration(i) * time.Second), Kind: document.EventServer, Name: "blog.test/x", What: fmt.Sprint("the blog ", i)})
	}
	s := &Handlers{opts: Options{Notes: func(from, to time.Time) []outcome.Note { return events.IncidentNotes(all, from, to) }}}
	sites := &siteScopes{view: &state.View{Config: conf}}
	in := outcome.PartOf("lb1", outcome.Incident{Frontend: "sites", Site: "shop.test", Began: began, Last: began, Ongoing: true})
	var own []string
	timeline := s.timeline(&in.Incident, sites.concerning(in), false)
	for i, e := range timeline {
		if !e.Elsewhere && i == len(own) {
			own = append(own, e.What)
		}
	}
	if want := []string{"the shop's server", "a node", "the incident began"}; !slices.Equal(own, want) || len(timeline) == len(own) {
		t.Errorf("got %v, want %q first, and then the blog", timeline, want)
	}
	if got := sites.trafficNames(events.SubjectsOfAlarm(fact.BackendDown.Code, "blog.test")); !slices.Equal(got, []string{"blog.test"}) {
		t.Errorf("an alarm of the blog concerns %v", got)
	}
}
