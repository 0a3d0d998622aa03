package events

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	subjects "github.com/skeinlb/skein/internal/base/subject"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/outcome"
)

// Incidents returns an incident for each time in which an alarm meant that clients suffer.
// sitesOf returns the names of the traffic of the sites that have one of some objects.
func Incidents(events []document.Event, now time.Time, sitesOf func(subjects.Set) []string) (all []outcome.Incident) {
	open, nodes := map[string]int{}, map[string]string{}
	for _, e := range events {
		i, isOpen := open[e.AlarmKey]
		switch {
		case e.Kind == document.EventNode && e.Severity != "": // Its alarms stay, but its clients have left.
			for key, i := range open {
				if nodes[key] == e.Name {
					all[i].Last, all[i].Ongoing = e.At, false
					delete(open, key)
				}
			}
		case e.Code == "":
		case isOpen && e.Severity == "":
			all[i].Last, all[i].Ongoing = e.At, false
			delete(open, e.AlarmKey)
		case !isOpen && e.Severity != "":
			if in, ok := alarmIncident(e, now); ok {
				if about := SubjectsOfAlarm(e.Code, e.Subject); about != "" {
					in.Sites = sitesOf(about)
				}
				open[e.AlarmKey], nodes[e.AlarmKey] = len(all), e.Name
				all = append(all, in)
			}
		}
	}
	return slices.DeleteFunc(all, func(in outcome.Incident) bool {
		lasted := in.Last.Sub(in.Began)
		return lasted < minUnheld || in.Alarm != "" && lasted < minAlarm
	})
}

// This file has the incidents that no count shows. No client arrives while a VIP is not held, and
// the refusal of a full database looks like any other response.

const (
	// minUnheld is longer than a failover, with the time until its alarm ends.
	minUnheld = 5 * time.Second
	// minAlarm is longer than the restart of the only server.
	minAlarm = 15 * time.Second
)

// alarmIncident returns the incident that begins with an event, if its alarm means that clients
// suffer. The event does not show whether its node was serving, so alarms that depend on that are
// left out. The alarms about failing clients come from incidents.
func alarmIncident(e document.Event, now time.Time) (_ outcome.Incident, ok bool) {
	kind, _ := fact.Named(e.Code)
	in := outcome.Incident{Began: e.At, Last: now, Ongoing: true, Unserved: strings.TrimPrefix(e.What, "alarm: ")}
	switch kind {
	case fact.AddressNotHeld, fact.AddressNotPlaced:
		in.Site = "vip " + e.Subject
		return in, true
	case fact.ClientsFail, fact.ClientsUnanswered:
		return in, false
	}
	if backend, _, _ := strings.Cut(e.Subject, "/"); kind.About == fact.Backend || kind.About == fact.Server {
		in.Backends.Add(backend, 1)
	}
	in.Site, in.Alarm = cmp.Or(e.Subject, e.Name, "the cluster"), e.Code
	return in, e.Severity == document.Critical && kind.Impact > fact.NoReserve && !kind.WhileServing && !kind.Intended
}

// IncidentNotes returns the events of a span that may bear on an incident.
func IncidentNotes(events []document.Event, from, to time.Time) (notes []outcome.Note) {
	for _, e := range events {
		itself := e.Kind == document.EventIncident || e.Code == fact.ClientsFail.Code || e.Code == fact.ClientsUnanswered.Code
		if itself || e.Kind == document.EventUser || e.Kind == document.EventMissed || e.At.Before(from) || e.At.After(to) {
			continue
		}
		if e.Kind == document.EventConfig && e.Revision != 0 {
			e.What = "revision " + strconv.FormatUint(e.Revision, 10) + ": " + e.What
		}
		if e.Kind == document.EventList { // Its text has addresses, which the record must not keep so long.
			e.What, e.Why = "list "+e.Name+" changed", ""
		}
		if e.By != "" {
			e.What += ", by " + e.By
		}
		if e.Why != "" {
			e.What += ": " + e.Why
		}
		notes = append(notes, outcome.Note{At: e.At, Kind: string(e.Kind), What: e.What, About: string(SubjectsOf(&e))})
	}
	return notes
}
