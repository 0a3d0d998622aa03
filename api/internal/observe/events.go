package observe

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/events"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/internal/outcome"
)

// News returns what happened after the event with that ID, "": all that is known, with the ID of the newest one, and a channel that is closed when there may
// be more. Only a server that observes has any.
func (s *Observer) News(after string) (events []document.Event, newest string, more <-chan struct{}) {
	j, grown := s.seen.journal.Watch()
	if j.LastID() == after {
		return nil, after, grown
	}
	return slices.Clone(j.After(after, time.Now())), j.LastID(), grown
}

// Journal returns the events that are known.
func (s *Observer) Journal() events.Journal { return s.seen.journal.Get() }

func (s *Observer) GetEvents(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	last, err := strconv.Atoi(cmp.Or(q.Get("last"), strconv.Itoa(events.JournalSize)))
	if err != nil || last < 0 {
		return document.Errorf(document.CodeBadRequest, "", "last=%s is not a number of events", q.Get("last"))
	}
	id := cmp.Or(r.Header.Get("Last-Event-ID"), q.Get("after"))
	if q.Has("local") { // The other node of a pair asks. It must not be asked in turn.
		return handler.Answer(w, document.Events{AsOf: s.peers.AsOf(), Events: events.LocalTo(s.opts.Self, s.Journal().All())})
	}
	wanted, err := s.eventsOfSite(r.PathValue("site"))
	if err != nil {
		return err
	}
	s.fetchPeerEvents(r.Context())
	j := s.listing(s.Journal())
	events := wanted(j.After(id, time.Now()))
	if id == "" {
		events = events[max(0, len(events)-last):]
	}
	if strings.Contains(r.Header.Get("Accept"), "text/event-stream") {
		return s.streamEvents(w, r, j, events, wanted)
	}
	return handler.Answer(w, document.Events{AsOf: s.peers.AsOf(), Events: append([]document.Event{}, events...)})
}

// eventFilter returns those of the events that a client has asked for.
type eventFilter func([]document.Event) []document.Event

// eventsOfSite returns the filter for a site, or for all events if the name is empty. It follows
// the changes of the site, and keeps its last scope after the site has been removed.
func (s *Observer) eventsOfSite(name string) (eventFilter, error) {
	if name == "" {
		return func(all []document.Event) []document.Event { return all }, nil
	}
	v := s.opts.Views.Get()
	site, err := status.ScopeOfSite(v, name)
	return func(all []document.Event) []document.Event {
		if now := s.opts.Views.Get(); now.Config != v.Config {
			next, _ := status.ScopeOfSite(now, name)
			v, site = now, cmp.Or(next, site)
		}
		return slices.DeleteFunc(slices.Clone(all), func(e document.Event) bool { return !site.Has(events.SubjectsOf(&e)) })
	}, err
}

// Notes returns the events of a span that may bear on an incident.
func (s *Observer) Notes(from, to time.Time) []outcome.Note {
	return events.IncidentNotes(s.listing(s.Journal()).All(), from, to)
}

// fetchPeerEvents gets the local events of the other node of a pair. It has no quorum while this
// node is down, so only it has seen the failover. If it does not respond, its last response stays.
func (s *Observer) fetchPeerEvents(ctx context.Context) {
	nodes := s.opts.Views.Get().Nodes
	if len(nodes) != 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peers.PeerTimeout)
	defer cancel()
	for _, n := range nodes {
		var doc document.Events
		if n.Name != s.opts.Self && s.peers.Alive(n.Name) && s.peers.Ask(ctx, n.Name, "/v1/events?local=true", &doc) == nil {
			s.seen.peerEvents.Set(doc.Events)
		}
	}
}

func (s *Observer) listing(j events.Journal) events.Listing {
	return events.NewListing(j, s.seen.peerEvents.Get())
}
