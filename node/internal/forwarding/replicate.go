package forwarding

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/feed"
	"github.com/skeinlb/skein/node/internal/vipstate"
)

const (
	// gatherEvents is how long an event waits for others. A connection that begins and ends within
	// it is never sent.
	gatherEvents = 10 * time.Millisecond
	eventBatch   = 4096
	// From so many events in a batch on, a new connection waits for the next batch too. Most such
	// connections are short, and their copies would cost as much as forwarding them.
	busyBatch = 32

	// listEvery is how often a holder sends all its connections. That repairs lost events, and
	// tells the other nodes which connections are in use.
	listEvery = 30 * time.Second

	// After an address has moved away, the handshakes under way here are sent several times:
	// clients that have not learned of the move still begin some.
	handshakeRounds, handshakePause = 12, 250 * time.Millisecond
	handshakeAge                    = 5 * time.Second

	// subscribeTime is how long a node may take to subscribe before an alarm is raised.
	subscribeTime = 5 * time.Second
)

// replicator copies connections and sticky entries between the nodes. Each node subscribes to all
// others. A stream begins with all that the sender knows, and goes on with what happens there.
type replicator struct {
	*Forwarder
	events feed.Broadcast

	confirmed watch.Value[map[forward.Address]forward.Time] // See fateOf.
	lacking   watch.Value[[]string]                         // These nodes should subscribe, and do not.

	subscribersMu sync.Mutex
	subscribers   map[string]int // It has the number of streams, by node.
}

func (r *replicator) broadcast(frame []byte) { r.events.Send(frame) }

func (r *replicator) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	r.subscribers = map[string]int{}
	wg.Go(func() { feed.Serve(ctx, r.opts.Cluster.Listener, r.publish) })
	// The listeners are needed to store a connection.
	if _, err := r.current.Wait(ctx, func(a *applied) bool { return a != nil && a.attached }); err != nil {
		return
	}
	t := r.tables.Get()
	var peers watch.Value[[]string]
	wg.Go(func() { feed.Subscribe(ctx, &peers, r.opts.Cluster.Dial, newReceiver(r, t)) })
	wg.Go(func() { r.sendEvents(ctx, t) })
	wg.Go(func() { r.sendHandshakes(ctx, t) })
	r.followPeers(ctx, &peers)
}

// followPeers lists the other balancers while the program runs, and finds those that do not
// subscribe.
func (r *replicator) followPeers(ctx context.Context, peers *watch.Value[[]string]) {
	c := r.opts.Cluster
	missing := map[string]time.Time{}
	for {
		view, viewed := c.Views.Watch()
		a, changed := r.current.Watch()
		var names, lacking []string
		var again <-chan time.Time
		if a.attached {
			names, again = vipstate.OtherBalancers(view, c.Node), watch.Again(time.Second)
		}
		if !slices.Equal(names, peers.Get()) {
			peers.Set(names)
			clear(missing)
		}
		guard := c.Guard.Get()
		for _, name := range names {
			// A node that is down has an alarm of its own.
			if peer := guard.Peers[name]; r.subscribed(name, 0) || !peer.Alive || vipstate.Gone(peer) {
				delete(missing, name)
			} else if since, ok := missing[name]; !ok {
				missing[name] = time.Now()
			} else if time.Since(since) > subscribeTime {
				lacking = append(lacking, name)
			}
		}
		r.lacking.Set(lacking)
		if !watch.Next(ctx, again, viewed, changed) {
			return
		}
	}
}

// subscribed changes the number of a node's streams, and reports whether it has any.
func (r *replicator) subscribed(node string, change int) bool {
	r.subscribersMu.Lock()
	defer r.subscribersMu.Unlock()
	r.subscribers[node] += change
	return r.subscribers[node] > 0
}

// publish serves one subscriber.
func (r *replicator) publish(ctx context.Context, s *feed.Stream) {
	node := r.opts.Cluster.NodeOf(s.Conn())
	r.subscribed(node, 1)
	defer r.subscribed(node, -1)
	if _, err := r.current.Wait(ctx, func(a *applied) bool { return a != nil && a.attached }); err != nil {
		return
	}
	// Events queue up behind a list, so that a connection's end never comes before its entry there.
	events, leave := r.events.Join()
	defer leave()
	list := time.NewTicker(listEvery)
	defer list.Stop()
	for err := r.sendList(s, true); err == nil; {
		select {
		case frame, ok := <-events:
			if !ok {
				return
			}
			err = s.Send(frame)
		case <-list.C:
			err = r.sendList(s, false)
		case <-ctx.Done():
			return
		}
	}
}

// sendList sends the connections of the held addresses. The first list of a stream also has the
// copies from other nodes, the sticky entries, and the engines' UDP flows.
func (r *replicator) sendList(s *feed.Stream, first bool) (err error) {
	t, a := r.tables.Get(), r.current.Get()
	out := frames{send: func(frame []byte) { err = s.Send(frame) }}
	out.add(append(out.next, recordListBegin, 0))
	out.flush()
	now, began := forward.Now(), time.Now()
	unread := t.EachOpen(func(e forward.Entry) bool {
		held := a.holds(e.Flow.Destination)
		if e.Confirmed = max(e.Confirmed, e.Seen); held {
			e.Confirmed = now
		}
		if held || first {
			out.add(appendEntry(out.next, recordKnown, e, now))
		}
		return err == nil
	})
	if first && unread == nil && err == nil {
		unread = t.EachSticky(func(k forward.StickyKey, e forward.StickyEntry) bool {
			out.add(appendSticky(out.next, k, e, now))
			return err == nil
		})
	}
	if first && unread == nil && err == nil {
		unread = t.EachProxied(func(flow forward.Flow, seen forward.Time) bool {
			out.add(appendProxied(out.next, flow, seen, now))
			return err == nil
		})
	}
	if unread != nil {
		return unread
	}
	listening := map[forward.Address]bool{}
	for at := range a.setup.Listeners {
		listening[at.Address] = true
	}
	for addr, since := range a.held {
		if listening[addr] && began.Sub(since) > learnTime && r.current.Get().held[addr].Equal(since) {
			out.add(appendListEnd(out.next, addr))
		}
	}
	out.flush()
	return err
}

// sendEvents broadcasts the connections that open and close here, until ctx ends.
func (r *replicator) sendEvents(ctx context.Context, t *forward.Tables) {
	events, err := t.Events()
	if err != nil {
		r.opts.Log.Error("new forwarded connections reach the other nodes only every 30 s", "why", err)
		return
	}
	defer events.Close()
	defer context.AfterFunc(ctx, events.Close)()
	var batch, waiting []forward.Entry
	for {
		waited := len(waiting)
		if batch, err = events.Next(append(batch[:0], waiting...), gatherEvents, waited+eventBatch); err != nil {
			return // The reader is closed.
		}
		batch, waiting = postpone(batch, waited, waiting[:0])
		out := frames{send: r.broadcast}
		r.current.Get().encodeEvents(&out, batch, forward.Now())
		out.flush()
	}
}

// postpone moves the connections that are still open from a busy batch to waiting. The first events
// of the batch have waited already.
func postpone(batch []forward.Entry, waited int, waiting []forward.Entry) (now, later []forward.Entry) {
	if len(batch)-waited < busyBatch {
		return batch, waiting
	}
	last := make(map[uint64]int, len(batch)/2) // It has the last place in the batch, by ID.
	for i := range batch {
		last[batch[i].ID] = i
	}
	now = batch[:waited]
	for i := waited; i < len(batch); i++ {
		if e := &batch[i]; e.State == forward.Open && last[e.ID] == i {
			waiting = append(waiting, *e)
		} else {
			now = append(now, *e)
		}
	}
	return now, waiting
}

// encodeEvents leaves out the connections that open and close within the batch.
func (a *applied) encodeEvents(out *frames, batch []forward.Entry, now forward.Time) {
	closed := make(map[uint64]int, len(batch)/2) // It has the last place in the batch, by ID.
	for i := range batch {
		if batch[i].State != forward.Open {
			closed[batch[i].ID] = i
		}
	}
	stuck := map[forward.StickyKey]uint64{}
	for i := range batch {
		e := &batch[i]
		end, closes := closed[e.ID]
		if e.State != forward.Open {
			if closes {
				out.add(appendClosed(out.next, *e))
			}
			continue
		}
		if len(a.sticky) > 0 {
			key := forward.StickyKey{Table: a.setup.Listeners[a.listenerOf(e.Flow.To())].Sticky, Client: e.Flow.Source}
			if key.Table != 0 && stuck[key] != e.Server {
				stuck[key] = e.Server
				out.add(appendSticky(out.next, key, forward.StickyEntry{Server: e.Server, Used: e.Born}, now))
			}
		}
		if closes && end > i {
			delete(closed, e.ID)
			continue
		}
		e.Confirmed = now
		out.add(appendEntry(out.next, recordOpened, *e, now))
	}
}

// sendHandshakes broadcasts the connections that are being opened or closed when an address has
// moved away, until ctx ends. Their next packets go to the new holder.
func (r *replicator) sendHandshakes(ctx context.Context, t *forward.Tables) {
	before, rounds := r.current.Get(), 0
	for {
		a, changed := r.current.Watch()
		for at := range a.setup.Listeners {
			if before.holds(at.Address) && !a.holds(at.Address) {
				rounds = handshakeRounds
			}
		}
		before = a
		var again <-chan time.Time
		if rounds > 0 {
			out, now := frames{send: r.broadcast}, forward.Now()
			_ = t.EachTransient(func(e forward.Entry) bool { // The sweep logs the error.
				unfinished := e.State == forward.Opening || e.State == forward.Closed && e.Method == forward.Direct && now.Sub(e.Seen) < time.Second
				if unfinished && e.Confirmed == 0 && !a.holds(e.Flow.Destination) && now.Sub(e.Seen) < handshakeAge {
					e.Confirmed = now
					out.add(appendEntry(out.next, recordOpened, e, now))
				}
				return true
			})
			out.flush()
			rounds, again = rounds-1, time.After(handshakePause)
		}
		if !watch.Next(ctx, again, changed) {
			return
		}
	}
}
