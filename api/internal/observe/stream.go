package observe

import (
	"net/http"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/events"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/state"
)

// statusEvery is the time between two statuses of a stream, unless something has happened.
const statusEvery = time.Second

// streamEvents sends events as they happen, as server-sent events: first those in begin, which j had. With "status" in the query it sends
// the cluster's status every second too, and at once when something has happened; before all that, the pace of the frontends so far.
func (s *Observer) streamEvents(w http.ResponseWriter, r *http.Request, j events.Listing, begin []document.Event, wanted eventFilter) error {
	s.seen.followers.Add(1)
	defer s.seen.followers.Add(-1)
	select {
	case s.seen.followed <- struct{}{}:
	default:
	}
	out := handler.OpenStream(w, r)
	ending := handler.EndingOf(r)
	withStatus := r.URL.Query().Has("status")
	if withStatus {
		out.Send("event: paces\n", s.seen.paces.Get().all)
	}
	var told time.Time // when the last status was sent
	events := begin
	for handler.StillHas(r, state.Viewer) {
		for _, e := range events {
			out.Send("id: "+e.ID+"\n", e)
		}
		st, looked := s.seen.status.Watch()
		if withStatus && st != nil && (len(events) > 0 || time.Since(told) >= statusEvery) {
			told = time.Now()
			out.Send("event: status\n", brief(st))
		}
		if !withStatus {
			looked = nil
		}
		last := j.Journal.LastID()
		journal, grown := s.seen.journal.Watch()
		if journal.LastID() != last {
			j = j.Continued(journal)
			events = wanted(j.AfterInJournal(last, time.Now()))
			continue
		}
		events = nil
		if out.Flush() != nil {
			return nil // who does not read is gone, or comes again
		}
		quiet := time.NewTimer(handler.StreamQuiet)
		select {
		case <-grown:
		case <-looked:
		case <-quiet.C:
			out.Say(": nothing new\n\n")
		case <-r.Context().Done():
			return nil
		case <-ending:
			return nil
		}
		quiet.Stop()
	}
	return nil
}

// brief is s without what a page does not show: the servers and peers of each node's own report, which s sums up.
func brief(s *document.Status) document.Status {
	short := *s
	short.Nodes = make([]document.NodeStatus, len(s.Nodes))
	for i, n := range s.Nodes {
		if n.Report != nil {
			r := *n.Report
			r.Servers, r.Peers, r.Backends, r.Tables = []document.ServerReport{}, []document.PeerReport{}, []document.BackendReport{}, []document.TableReport{}
			n.Report = &r
		}
		short.Nodes[i] = n
	}
	return short
}
