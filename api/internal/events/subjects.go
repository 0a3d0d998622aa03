package events

import (
	"strings"

	"github.com/skeinlb/skein/api/document"
	subjects "github.com/skeinlb/skein/internal/base/subject"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/state"
)

// SubjectsOf returns the objects that an event concerns. It is empty for nodes, users and the cluster.
func SubjectsOf(e *document.Event) subjects.Set {
	if e.About != "" {
		return subjects.Set(e.About)
	}
	if e.Code != "" {
		return SubjectsOfAlarm(e.Code, e.Subject)
	}
	switch e.Kind {
	case document.EventConfig, document.EventMissed:
		return subjects.Join(subjects.Everything)
	case document.EventServer:
		backend, _, _ := strings.Cut(e.Name, "/")
		return subjects.SetOf(subjects.Backend, backend)
	case document.EventVIP, document.EventCertificate, document.EventList, document.EventMap, document.EventSplit:
		return subjects.SetOf(subjects.Kind(e.Kind), e.Name)
	default:
		return ""
	}
}

// SubjectsOfChange is SubjectsOf for an entry of the history.
func SubjectsOfChange(p state.Past) subjects.Set { return SubjectsOf(new(eventOf(p))) }

// SubjectsOfAlarm is SubjectsOf for an alarm with that code and subject.
func SubjectsOfAlarm(code, of string) subjects.Set {
	kind, _ := fact.Named(code)
	name, rest, hasMore := strings.Cut(of, " ")
	switch {
	case hasMore && (kind == fact.ClientsFail || kind == fact.ClientsUnanswered): // The site follows its frontend.
		return subjects.SetOf(subjects.Traffic, rest)
	case kind.About == fact.Backend, kind.About == fact.Server:
		backend, _, _ := strings.Cut(name, "/")
		return subjects.SetOf(subjects.Backend, backend)
	case kind.About == fact.Certificate:
		return subjects.SetOf(subjects.Certificate, name)
	case kind.About == fact.Frontend:
		return subjects.SetOf(subjects.Frontend, name)
	case kind.About == fact.VIP:
		return subjects.SetOf(subjects.VIP, name)
	}
	return ""
}
