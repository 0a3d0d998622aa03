package forwarding

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/engine/plan"
	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/vip"
)

const (
	// A sweep reads the whole table, so its interval grows with the number of connections.
	sweepEvery, longestSweepPause = 2 * time.Second, 30 * time.Second
	pausePerConnection            = 100 * time.Microsecond

	// halfClosedIdle bounds the idle time after a client's FIN, where the server's is not seen.
	halfClosedIdle = 2 * time.Minute
	// These are the idle times of connections whose frontend is gone.
	orphanIdleTCP, orphanIdleUDP = time.Hour, time.Minute
)

// fate is what a sweep does with a connection.
type fate int

const (
	keep   fate = iota
	forget      // Another node is in charge of it, or was.
	end         // Both ends and the other nodes are told.
)

// fateOf judges a connection. confirmed has the time at which the holder of an address last began
// to list all of its connections.
func (a *applied) fateOf(e forward.Entry, now forward.Time, confirmed map[forward.Address]forward.Time) fate {
	l, server := a.listeners[a.listenerOf(e.Flow.To())], a.servers[e.Server]
	limit := cmp.Or(l.idle, orphanIdleUDP)
	if e.Flow.Protocol == unix.IPPROTO_TCP {
		limit = cmp.Or(l.idle, orphanIdleTCP)
	}
	if e.Method == forward.Direct && e.ClientFIN {
		limit = min(limit, halfClosedIdle)
	}
	since, held := a.held[e.Flow.Destination]
	// Until this host sees a packet, it knows the time of the last one only from the holder's
	// lists.
	if !held || e.Confirmed != 0 && time.Since(since) < listEvery {
		limit += 2 * listEvery
	}
	guard := cmp.Or(l.Frontend, a.guards[e.Frontend])
	over := now.Sub(e.Seen) > limit || a.barred(e) || guard != nil && guard.Denies(e.Flow.Source.Addr())
	listed, judged := confirmed[e.Flow.Destination]
	switch {
	case !held && (over || judged && max(e.Seen, e.Confirmed) < listed):
		return forget
	case held && (over || l.abandons(server, a.setup.Excluded[forward.CounterKey{Frontend: e.Frontend, Server: e.Server}])):
		return end
	}
	return keep
}

// abandons reports whether connections to a server end, as they do in the engine. s is nil if the
// server has left the configuration. A server is excluded if it fails the frontend's connections.
func (l listener) abandons(s *plan.Server, excluded bool) bool {
	switch {
	case l.Frontend == nil || l.Backend == nil:
		return false
	case l.Mode == config.UDP:
		return s == nil || !s.TakesStuck() || excluded
	}
	return s != nil && ((!s.Usable.Load() || excluded) && l.Backend.CloseOnDown || s.Replaced.Load() && !l.Backend.KeepOnDown)
}

// sweepUntil sweeps regularly and after every change, until ctx ends.
func (f *Forwarder) sweepUntil(ctx context.Context) {
	var last *applied
	var due time.Time
	for {
		a, changed := f.current.Watch()
		_, asked := f.recount.Watch()
		if t := f.tables.Get(); t == nil || a == nil || !a.attached {
			due = time.Time{}
		} else if last == nil || a.changed != last.changed || !time.Now().Before(due) {
			f.sweep(ctx, t, a)
			due = time.Now().Add(min(max(sweepEvery, time.Duration(f.Known())*pausePerConnection), longestSweepPause))
		}
		last = a
		if !watch.Next(ctx, watch.At(due), changed, asked) {
			return
		}
		select {
		case <-asked:
			last = nil
		default:
		}
	}
}

// sweep removes the connections and sticky entries that are over, and counts the others.
func (f *Forwarder) sweep(ctx context.Context, t *forward.Tables, a *applied) {
	counters, err := t.Counters()
	now, confirmed := forward.Now(), f.replicas.confirmed.Get()
	open, loads := map[forward.CounterKey]int64{}, map[uint64]int64{}
	var uses forward.Uses
	var ending []forward.Entry
	var idle []forward.Flow
	last := f.census.Get().at
	err = cmp.Or(err, t.EachOpen(func(e forward.Entry) bool {
		switch a.fateOf(e, now, confirmed) {
		case forget:
			t.Forget(e.Flow, e.ID)
		case end:
			ending = append(ending, e)
		case keep:
			key := forward.CounterKey{Frontend: e.Frontend, Server: e.Server}
			uses.Add(e.Flow.To(), e.Other.From(), e.Method, key)
			if loads[e.Server]++; a.holds(e.Flow.Destination) {
				open[key]++
				if len(idle) < maxQuestions && mayBeReset(e, last, now) {
					idle = append(idle, e.Flow)
				}
			}
			if link := a.setup.Servers[e.Server].Link; link != 0 && link != e.ServerLink {
				e.ServerLink = link // The route to the server has changed.
				t.Update(e)
			}
		}
		return ctx.Err() == nil
	}))
	proxiedIsOver := func(flow forward.Flow, seen forward.Time) bool {
		return now.Sub(seen) > cmp.Or(a.listeners[a.listenerOf(flow.To())].idle, orphanIdleUDP)
	}
	if err = cmp.Or(err, sweepSticky(t, a, now), t.ExpireProxied(proxiedIsOver)); err != nil {
		f.opts.Log.Error("the forwarded connections cannot be read", "why", err)
	}
	f.end(ctx, t, ending)
	askClients(t, idle)
	if err != nil || ctx.Err() != nil {
		return
	}
	for id := range a.setup.Servers {
		t.SetLoad(id, loads[id])
	}
	next := f.census.Get().next(counters, open, f.collect(t, uses), time.Now())
	next.at = now
	for _, n := range loads {
		next.known += int(n)
	}
	f.census.Set(next)
}

// collect removes what no connection uses any more, and at last detaches the program.
func (f *Forwarder) collect(t *forward.Tables, uses forward.Uses) []forward.CounterKey {
	f.mu.Lock()
	defer f.mu.Unlock()
	removed, listening, err := t.Collect(uses)
	if err != nil {
		f.opts.Log.Error("cannot clean up the forwarding tables", "why", err)
	}
	if !listening {
		clear(f.links)
		f.apply()
	}
	return removed
}

// end ends connections on all nodes, and returns how many it has found.
//
// An end that only waits would never learn of it. So each gets a packet that it has to answer, and
// this host answers that with a reset.
func (f *Forwarder) end(ctx context.Context, t *forward.Tables, all []forward.Entry) (ended int) {
	var waiting []vip.Flow
	out := frames{send: f.replicas.broadcast}
	for _, e := range all {
		if !t.End(e.Flow, e.ID) {
			continue
		}
		ended++
		out.add(appendClosed(out.next, e))
		if e.Flow.Protocol != unix.IPPROTO_TCP {
			continue
		}
		waiting = append(waiting, vip.Flow{Client: e.Flow.From().AddrPort(), VIP: e.Flow.To().AddrPort()})
		if e.Method == forward.NAT {
			waiting = append(waiting, vip.Flow{Client: e.Other.From().AddrPort(), VIP: e.Other.To().AddrPort()})
		}
	}
	out.flush()
	if len(waiting) == 0 {
		return ended
	}
	sockets, err := vip.OpenFlows()
	if err == nil {
		defer sockets.Close()
		_, err = sockets.Tickle(ctx, waiting)
	}
	if err != nil {
		f.opts.Log.Warn("some ended connections are reset only with their next packet", "why", err)
	}
	return ended
}

// sweepSticky removes expired entries, and the oldest of a table that is too large.
func sweepSticky(t *forward.Tables, a *applied, now forward.Time) error {
	type entry struct {
		key  forward.StickyKey
		used forward.Time
	}
	tables := map[uint64][]entry{}
	err := t.EachSticky(func(k forward.StickyKey, e forward.StickyEntry) bool {
		if table := a.sticky[k.Table]; table == nil || now.Sub(e.Used) > table.TTL {
			t.Unstick(k, e.Used)
		} else {
			tables[k.Table] = append(tables[k.Table], entry{k, e.Used})
		}
		return true
	})
	for id, entries := range tables {
		if surplus := len(entries) - a.sticky[id].Size; surplus > 0 {
			slices.SortFunc(entries, func(x, y entry) int { return cmp.Compare(x.used, y.used) })
			for _, e := range entries[:surplus] {
				t.Unstick(e.key, e.used)
			}
		}
	}
	return err
}
