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

	written map[string]bool // The IDs of the last status's notices that have been written.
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
	// A node may begin to write only after a notice is due, as after its start or a failover.
	written := map[string]bool{}
	for _, m := range notices(now, s) {
		_, isKnown := known[m.ID]
		if writes && !isKnown && !r.written[m.ID] {
			due = append(due, m)
		}
		written[m.ID] = writes || isKnown || r.written[m.ID]
	}
	r.written = written
	news := Outbox{}
	for _, m := range due {
		news.add(m, Envelope{Event: m.Stored(r.Node), To: to})
	}
	return news
}

// notices returns the messages about what the cluster has just decided by itself. They have no end.
func notices(now time.Time, s *document.Status) (all []Message) {
	add := func(at time.Time, id, what, why string) {
		if now.Sub(at) < returnedFor {
			all = append(all, Message{ID: id, At: now, What: what, Why: why, oneShot: true})
		}
	}
	if rev := s.Revision; rev.Undo {
		add(rev.At, fmt.Sprint("undo-", rev.Number), "a configuration change was rolled back", rev.Message)
	}
	verbs := map[document.ShiftState]string{document.ShiftFailed: "was taken back", document.ShiftHeld: "is held"}
	for _, shift := range s.Shifts {
		if verb := verbs[shift.State]; verb != "" {
			what := fmt.Sprintf("the shift of %s to %s %s at %d %%", shift.Split, shift.Backend, verb, shift.Steps[shift.Step-1])
			add(shift.At, fmt.Sprint("shift-", shift.Index), what, shift.Why)
		}
	}
	return all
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
