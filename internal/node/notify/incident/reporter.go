package incident

import (
	"fmt"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/state"
)

// Reporter keeps the Tracker of a node in step with the outbox.
type Reporter struct {
	Node   string
	Events []state.Event // those of the cluster
	Tracker

	revision uint64 // That of the last status.
}

// Report takes the outbox and a status, and returns the new messages, to be merged into the outbox.
// to names their receivers. It is empty unless this node writes the messages of the cluster.
func (r *Reporter) Report(now time.Time, known Outbox, s *document.Status, to []string) Outbox {
	for id, e := range known {
		if e.closed() {
			r.Learn(now, Message{ID: id, Over: true})
		} else if m, ok := Restore(e.Start.Event); ok {
			m.Sites = e.Sites
			r.Learn(now, m)
		}
	}
	writes := len(to) > 0
	due := r.Step(now, r.backdate(now, Problems(s)), writes)
	// An undo is over at once, and the history has it already.
	rev := s.Revision
	undone := rev.Undo && r.revision != 0 && rev.Number > r.revision && now.Sub(rev.At) < returnedFor
	if writes && undone {
		due = append(due, Message{ID: fmt.Sprint("undo-", rev.Number), At: now, What: "a configuration change was rolled back", Why: rev.Message, oneShot: true})
	}
	r.revision = rev.Number
	news := Outbox{}
	for _, m := range due {
		news.add(m, Envelope{Event: m.Stored(r.Node), To: to})
	}
	return news
}

// backdate shortens the delay of the problems that the cluster's events have had for long enough.
// Otherwise each restart would begin it anew. Some delay stays, because an event may lack its end.
func (r *Reporter) backdate(now time.Time, problems []Problem) []Problem {
	if len(problems) == 0 {
		return nil
	}
	last := map[string]*state.Event{}
	for i := range r.Events {
		last[r.Events[i].Subject] = &r.Events[i]
	}
	for i, p := range problems {
		if e := last[p.Subject]; e != nil && e.Severity != "" && now.Sub(e.At) >= p.Delay {
			problems[i].Delay = min(p.Delay, reserveDelay)
		}
	}
	return problems
}
