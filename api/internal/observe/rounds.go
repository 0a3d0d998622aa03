package observe

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/events"
	"github.com/skeinlb/skein/api/internal/peers"
	"github.com/skeinlb/skein/api/internal/status"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

// lookWait is for the answers of a round; who is slower is in the next one.
const lookWait = 100 * time.Millisecond

// slowFor is how long such a node is known as slow.
const slowFor = time.Minute

// observer is what a server knows of the cluster without being asked. Any goroutine may read journal and status.
type observer struct {
	journal watch.Value[events.Journal]
	status  watch.Value[*document.Status] // of the last round; nil: there was none
	paces   watch.Value[paces]

	peerEvents watch.Value[[]document.Event] // the local ones of the other node of a pair

	proposing atomic.Bool // a RecordEvents is under way
	followers atomic.Int32
	followed  chan struct{} // holds something when a follower has come

	mu sync.Mutex
	// mu guards the following.
	answers map[string]status.Answer
	asking  map[string]bool
	slow    map[string]time.Time // when a node last answered after peerTimeout
}

// Observe keeps the journal of what happens in the cluster until ctx ends. Without it the server knows no events.
func (s *Observer) Observe(ctx context.Context) {
	s.seen.journal.Set(events.NewJournal(time.Now()))
	var asks sync.WaitGroup
	defer asks.Wait()
	started := time.Now()
	saved := s.loadLocalEvents()
	asks.Go(func() { s.saveLocalEvents(ctx, saved) })
	tracker := events.NewTracker(started)
	tracker.Restore(saved)
	rounds := schedule{observer: &s.seen, views: s.opts.Views, fingerprint: s.opts.Fingerprint, active: time.Now()}
	var looked time.Time
	for {
		v, changed := s.opts.Views.Watch()
		news := s.concealer.Events(tracker.Committed(v, time.Now()))
		s.seen.publish(news)
		// Stored events are the result of a round, and no reason for another one before its time.
		onlyEvents := len(v.Events) > 0 && v.Events[len(v.Events)-1].Index == v.Index && !tracker.Pending()
		needsHint := slices.ContainsFunc(news, s.raisesUnseenAlarm)
		due := !onlyEvents || time.Since(looked) >= rounds.interval()
		if v.Founded() && (needsHint || due && !rounds.spared) {
			looked = time.Now()
			st := s.look(ctx, v, &asks)
			if ctx.Err() != nil { // the questions were cancelled, which says nothing about the other nodes
				s.logEvents(ctx, news, started)
				return
			}
			rounds.servers = 0
			for _, b := range st.Backends {
				rounds.servers += len(b.Servers)
			}
			propose, local := tracker.Observe(&st, v, s.seen.late())
			s.seen.paces.Update(func(p paces) paces { p.add(&st); return p })
			if s.opts.Dashboard != nil {
				s.opts.Dashboard.Record(&st)
			}
			s.seen.status.Set(&st)
			if len(propose) > 0 && s.seen.proposing.CompareAndSwap(false, true) {
				asks.Go(func() { s.record(ctx, state.RecordEvents{Expect: v.LastEvent(), Events: propose}) })
			}
			local = s.concealer.Events(local)
			s.seen.publish(local)
			news = append(news, local...)
		}
		s.logEvents(ctx, news, started)
		if tracker.Settling() || tracker.Pending() {
			rounds.active = time.Now()
		}
		if !rounds.wait(ctx, v, changed) {
			return
		}
	}
}

// record proposes observations. If that fails they are still in the queue, and the next round tries again.
func (s *Observer) record(ctx context.Context, cmd state.RecordEvents) {
	defer s.seen.proposing.Store(false)
	ctx, cancel := context.WithTimeout(ctx, events.FollowerDelay)
	defer cancel()
	if _, err := s.proposer.Propose(ctx, cmd); err != nil {
		s.opts.Log.Debug("events not stored yet", "events", len(cmd.Events), "why", err)
	}
}

// publish adds events to the journal.
func (o *observer) publish(news []document.Event) {
	if len(news) > 0 {
		o.journal.Update(func(j events.Journal) events.Journal { return j.With(news) })
	}
}

// look asks all nodes and sums up what each has said last.
func (s *Observer) look(ctx context.Context, v *state.View, asks *sync.WaitGroup) document.Status {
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
		wait = peers.PeerTimeout
	}
	patience := time.NewTimer(wait)
	defer patience.Stop()
	select {
	case <-answered:
	case <-patience.C:
	}
	f := status.Input{Self: s.opts.Self, At: time.Now(), View: s.peers.Renewed(v), Members: s.opts.Peers.Members(), Answers: map[string]status.Answer{}}
	own := peers.NormalizeReport(s.opts.Report())
	s.seen.mu.Lock()
	for _, n := range v.Nodes {
		f.Answers[n.Name] = s.seen.answers[n.Name]
	}
	s.seen.mu.Unlock()
	f.Answers[s.opts.Self] = status.Answer{Report: &own}
	return status.Summarize(f)
}

// refresh asks a node for its report. After peerTimeout the node counts as unreachable, unless it is known to be slow. The request goes on in either
// case: cancelling it closes the connection, and a TLS handshake in every round keeps an overloaded node overloaded.
func (s *Observer) refresh(ctx context.Context, node string) {
	if !slices.ContainsFunc(s.opts.Peers.Members(), func(m status.Member) bool { return m.Name == node && m.Alive }) {
		s.seen.end(node, s.peers.AnswerOf(ctx, node, peers.PeerTimeout), false) // a longer wait would hide its return
		return
	}
	overdue := time.AfterFunc(peers.PeerTimeout, func() { s.seen.overdue(node) })
	a := s.peers.AnswerOf(ctx, node, peers.SlowTimeout)
	s.seen.end(node, a, !overdue.Stop())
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
		o.answers[node] = status.Answer{Error: peers.Unreachable(context.DeadlineExceeded), Silent: true}
	}
}

func (o *observer) end(node string, a status.Answer, late bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if late && a.Report != nil {
		o.slow[node] = time.Now()
	}
	o.answers[node] = a
	delete(o.asking, node)
}

// Alarms returns the alarms of the whole cluster, as Observe has last found them.
func (s *Observer) Alarms() []document.Alarm {
	if status := s.seen.status.Get(); status != nil {
		return status.Alarms
	}
	return nil
}

// Observed returns the last status of Observe or nil, and a channel that is closed at the next one.
func (s *Observer) Observed() (*document.Status, <-chan struct{}) { return s.seen.status.Watch() }
