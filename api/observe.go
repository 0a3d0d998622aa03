package api

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// lookWait is for the answers of a round; who is slower is in the next one.
const lookWait = 100 * time.Millisecond

// A node that needs more than peerTimeout for its report gets slowTimeout, and is known as slow for slowFor.
const (
	slowTimeout = 3 * time.Second
	slowFor     = time.Minute
)

// observer is what a server knows of the cluster without being asked. Any goroutine may read journal and status.
type observer struct {
	journal watch.Value[journal]
	status  watch.Value[*Status] // of the last round; nil: there was none
	paces   watch.Value[paces]

	proposing atomic.Bool // a RecordEvents is under way
	followers atomic.Int32
	followed  chan struct{} // holds something when a follower has come

	mu sync.Mutex
	// mu guards the following.
	answers map[string]Answer
	asking  map[string]bool
	slow    map[string]time.Time // when a node last answered after peerTimeout
}

// Observe keeps the journal of what happens in the cluster until ctx ends. Without it the server knows no events.
func (s *Server) Observe(ctx context.Context) {
	s.seen.journal.Set(newJournal(time.Now()))
	var asks sync.WaitGroup
	defer asks.Wait()
	asks.Go(func() { s.expireListEntries(ctx) })
	cursor, queue := eventCursor{moves: map[string]state.Past{}}, newEventQueue()
	o := outlook{asked: cursor.moves}
	rounds := schedule{observer: &s.seen, fingerprint: s.opts.Fingerprint, active: time.Now()}
	var looked time.Time
	start, recalled := time.Now(), false
	for {
		v, changed := s.opts.Views.Watch()
		s.seen.publish(s.concealEvents(cursor.read(v, queue, time.Now())))
		// Stored events are the result of a round, and no reason for another one before its time.
		onlyEvents := len(v.Events) > 0 && v.Events[len(v.Events)-1].Index == v.Index && len(queue.pending) == 0
		if v.Founded() && (!onlyEvents || time.Since(looked) >= rounds.interval()) {
			looked = time.Now()
			st := s.look(ctx, v, &asks)
			if ctx.Err() != nil { // the questions were cancelled, which says nothing about the other nodes
				return
			}
			rounds.servers = 0
			for _, b := range st.Backends {
				rounds.servers += len(b.Servers)
			}
			o.late = s.seen.late()
			for _, e := range o.take(&st) {
				queue.observed(e)
			}
			if !recalled && time.Since(start) >= recallAfter && st.AsOf.Leader != "" {
				o.recall(v.Events, start)
				recalled = true
			}
			s.seen.paces.Update(func(p paces) paces { p.add(&st); return p })
			if s.opts.Dashboard != nil {
				s.opts.Dashboard.Record(&st)
			}
			s.seen.status.Set(&st)
			propose, local := queue.due(st.AsOf, v.StoresEvents())
			if len(propose) > 0 && s.seen.proposing.CompareAndSwap(false, true) {
				asks.Go(func() { s.record(ctx, state.RecordEvents{Expect: v.LastEvent(), Events: propose}) })
			}
			var events []Event
			for _, e := range local {
				events = append(events, observedEvent(e))
			}
			s.seen.publish(s.concealEvents(events))
		}
		if o.unsettled() || len(queue.pending) > 0 {
			rounds.active = time.Now()
		}
		if !rounds.wait(ctx, changed) {
			return
		}
	}
}

// record proposes observations. If that fails they are still in the queue, and the next round tries again.
func (s *Server) record(ctx context.Context, cmd state.RecordEvents) {
	defer s.seen.proposing.Store(false)
	ctx, cancel := context.WithTimeout(ctx, followerDelay)
	defer cancel()
	if _, err := s.propose(ctx, cmd); err != nil {
		s.opts.Log.Debug("events not stored yet", "events", len(cmd.Events), "why", err)
	}
}

// publish adds events to the journal.
func (o *observer) publish(events []Event) {
	if len(events) > 0 {
		o.journal.Update(func(j journal) journal { return j.with(events) })
	}
}

// look asks all nodes and sums up what each has said last.
func (s *Server) look(ctx context.Context, v *state.View, asks *sync.WaitGroup) Status {
	var round sync.WaitGroup
	for _, n := range v.Nodes {
		if n.Name != s.opts.Self && s.seen.begin(n.Name) {
			round.Add(1)
			asks.Go(func() {
				defer round.Done()
				s.refresh(ctx, n.Name)
			})
		}
	}
	answered := make(chan struct{})
	asks.Go(func() { round.Wait(); close(answered) })
	wait := lookWait
	if s.seen.status.Get() == nil { // what is there at first is what everything is compared with
		wait = peerTimeout
	}
	patience := time.NewTimer(wait)
	defer patience.Stop()
	select {
	case <-answered:
	case <-patience.C:
	}
	f := Facts{Self: s.opts.Self, At: time.Now(), View: s.renewed(v), Members: s.opts.Peers.Members(), Answers: map[string]Answer{}}
	own := s.opts.Report().whole()
	s.seen.mu.Lock()
	for _, n := range v.Nodes {
		f.Answers[n.Name] = s.seen.answers[n.Name]
	}
	s.seen.mu.Unlock()
	f.Answers[s.opts.Self] = Answer{Report: &own}
	return Summarize(f)
}

// refresh asks a node for its report. After peerTimeout the node counts as unreachable, unless it is known to be slow. The request goes on in either
// case: cancelling it closes the connection, and a TLS handshake in every round keeps an overloaded node overloaded.
func (s *Server) refresh(ctx context.Context, node string) {
	if !slices.ContainsFunc(s.opts.Peers.Members(), func(m Member) bool { return m.Name == node && m.Alive }) {
		s.seen.end(node, s.answerOf(ctx, node, peerTimeout), false) // a longer wait would hide its return
		return
	}
	overdue := time.AfterFunc(peerTimeout, func() { s.seen.overdue(node) })
	a := s.answerOf(ctx, node, slowTimeout)
	s.seen.end(node, a, !overdue.Stop())
}

// answerOf asks a node for its report.
func (s *Server) answerOf(ctx context.Context, node string, timeout time.Duration) Answer {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var r NodeReport
	asked := time.Now()
	if err := s.ask(ctx, node, "/v1/node", &r); err != nil {
		return Answer{Error: unreachableWithin(err, timeout), Silent: errors.Is(err, context.DeadlineExceeded)}
	}
	return Answer{Report: &r, Ahead: ahead(r.At, asked, time.Now())}
}

// begin reports whether a node may be asked: it has answered the last question.
func (o *observer) begin(node string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.asking[node] {
		return false
	}
	o.asking[node] = true
	return true
}

// late are the nodes that have not answered yet.
func (o *observer) late() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Sorted(maps.Keys(o.asking))
}

func (o *observer) overdue(node string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.asking[node] && time.Since(o.slow[node]) > slowFor {
		o.answers[node] = Answer{Error: unreachable(context.DeadlineExceeded)}
	}
}

func (o *observer) end(node string, a Answer, late bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if late && a.Report != nil {
		o.slow[node] = time.Now()
	}
	o.answers[node] = a
	delete(o.asking, node)
}
