package drain

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/vipstate"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const (
	// minParked is the least time for which a moved address is served: clients that have not
	// learned of the move still come here.
	minParked = 3 * time.Second
	// resetAhead is how long before the end of the drain connections are reset, so that the resets
	// can still be sent. A short drain loses a quarter of its time instead.
	resetAhead = 1500 * time.Millisecond
	// Connections are counted at these intervals, with clients and without. Each count reads every
	// TCP connection of the host, so the interval grows until counting takes 1/countShare of it.
	countEvery, idleCountEvery = time.Second, 10 * time.Second
	countShare                 = 25
)

// drainParked makes the engine ask the clients of parked addresses to close, counts their
// connections, and reports to the guard when none is left.
func (d *Drainer) drainParked(ctx context.Context) {
	reset := resets{}
	elsewhere := map[string]bool{} // VIPs that a peer holds, and that were reset here
	var before []flow              // the connections of the step before
	var counted vip.State          // at the last count
	var last time.Time             // of it
	var guardChanged <-chan struct{}
	var reported time.Time // The guard's times count from the arrival of its report.
	var poll watch.Timer
	for {
		actual, changed := d.Guard.State().Watch()
		if changed != guardChanged {
			guardChanged, reported = changed, time.Now()
		}
		shares, sharesChanged := d.shares.Watch()
		view, guard := d.Views.Get(), d.effectiveState(actual, shares)
		for name, p := range actual.Parked {
			if p.AfterFailover && view.Config != nil && d.endsOtherDaemons(view.Config, name) {
				d.resetOtherDaemons(name, vipstate.Addresses(view, name))
			}
			if shares[name].Serves { // The address stays here without the guard.
				d.Guard.Drained(name, p.Epoch)
			}
		}
		closing, closingChanged := d.closing.Watch()
		d.Engine.Leave(d.leavingAddrs(closing, parkedAddrs(view, guard)))
		begin := time.Now()
		if len(before) > 0 || len(guard.Parked) > 0 || !sameParked(counted, guard) || begin.Sub(last) >= idleCountEvery || d.Engine.Clients() > 0 {
			now := d.count(view, guard)
			if d.resetStranded(view, guard, now) {
				d.count(view, guard) // now keeps them for the peers' list.
			}
			d.longLived.Set(d.keepListed(longLived(before, now), view, guard))
			d.resetReplaced(view, withoutShares(actual, shares), reported, now)
			d.examined.Set(guard.Parked)
			before, counted, last = now, guard, begin
		}
		var firstReset time.Time
		mute, muteChanged := d.mute.Watch()
		for name, p := range guard.Parked {
			addrs := vipstate.Addresses(view, name)
			resetAt := reported.Add(p.Left - min(resetAhead, (p.For+p.Left)/4))
			count := d.counts.Get()[name]
			if count < 0 && p.Left > state.MaxDrain && p.For > state.DefaultDrain {
				count = int(d.Engine.Clients()) // Nothing else would end a drain without a deadline.
			}
			delivery := d.deliveries.Get()[name]
			if delivery.misses > 0 {
				d.nudge(ctx, before, addrs)
			}
			switch {
			case isMute(mute, name, p):
				d.reset(name, addrs, "this node has a fault, and no client answers it")
				if !shares[name].Serves {
					d.Guard.Drained(name, p.Epoch)
				}
			case shares[name].Serves:
				if p.Left <= 0 && count != 0 {
					d.reset(name, addrs, "drain timeout expired")
				}
			case !p.Planned && reset.first(name, p.Epoch):
				// Its clients would wait in vain.
				d.reset(name, addrs, "this node lost the VIP, and is unhealthy or came back too late")
				d.Guard.Drained(name, p.Epoch)
			case p.AfterFailover && d.Severed != nil && d.Severed(name):
				d.reset(name, addrs, "clients cannot reach this node")
				d.Guard.Drained(name, p.Epoch)
			case delivery.blocked():
				d.reset(name, addrs, "the packets that "+delivery.from+" forwards do not arrive")
				d.Guard.Drained(name, p.Epoch)
			case p.Planned && d.overdue.Load():
				d.reset(name, addrs, "the agent stops")
				d.Guard.Drained(name, p.Epoch)
			case p.Planned && !time.Now().Before(resetAt):
				d.reset(name, addrs, "drain timeout expired")
				d.Guard.Drained(name, p.Epoch)
			case p.Planned && count == 0 && p.For >= minParked && (d.Receives == nil || !d.Receives(name)):
				d.Log.Info("vip drained", "vip", name, "after", p.For.Round(time.Millisecond))
				d.Guard.Drained(name, p.Epoch)
			case p.Planned && (firstReset.IsZero() || resetAt.Before(firstReset)):
				firstReset = resetAt
			}
		}
		for _, name := range lost(view, guard, elsewhere) {
			d.reset(name, vipstate.Addresses(view, name), "the VIP was active on another node in the meantime")
		}
		step := poll.Again(countEvery)
		if rest := countShare * time.Since(begin); rest > countEvery {
			step = time.After(rest)
		}
		for waiting := true; waiting; {
			select {
			case <-guardChanged:
				// Only a change of what is held or parked ends the wait.
				next, again := d.Guard.State().Watch()
				guardChanged, reported = again, time.Now()
				waiting = sameParked(actual, next)
			case <-sharesChanged:
				waiting = false
			case <-muteChanged:
				waiting = false
			case <-closingChanged:
				waiting = false
			case <-watch.At(firstReset):
				waiting = false
			case <-step:
				waiting = false
			case <-ctx.Done():
				return
			}
		}
	}
}

// resets has the epoch at which the connections of each lost VIP were reset.
type resets map[string]vip.Epoch

// first reports true once for each loss.
func (r resets) first(name string, at vip.Epoch) bool {
	if r[name] == at {
		return false
	}
	r[name] = at
	return true
}

// lost returns the VIPs that a peer holds and this node no longer serves. It returns each once, and
// records it in elsewhere. Their connections here are from before a lease ended. A client that has
// reconnected from the same port must not find its old connection when the address comes back.
// Silent peers do not count: their last heartbeat may be older than this node's lease.
func lost(view *state.View, guard vip.State, elsewhere map[string]bool) (names []string) {
	if view.Config == nil {
		return nil
	}
	for _, c := range view.Config.VIPs {
		if hasConnections(guard, c.Name) {
			delete(elsewhere, c.Name)
			continue
		}
		for _, p := range guard.Peers {
			if !elsewhere[c.Name] && p.Alive && slices.Contains(p.Held, c.Name) {
				elsewhere[c.Name] = true
				names = append(names, c.Name)
			}
		}
	}
	return names
}

// sameParked reports whether the same VIPs are held, parked and retained in a and b.
func sameParked(a, b vip.State) bool {
	if len(a.Parked) != len(b.Parked) || len(a.Held) != len(b.Held) || !slices.Equal(a.Retained, b.Retained) {
		return false
	}
	for name, p := range a.Parked {
		if o, ok := b.Parked[name]; !ok || o.Epoch != p.Epoch || o.Planned != p.Planned {
			return false
		}
	}
	return true
}

// count publishes the number of connections to each held or parked VIP, and returns them sorted. If
// they cannot be counted, a parked address is kept for its whole time.
func (d *Drainer) count(view *state.View, guard vip.State) (all []flow) {
	counts := map[string]int{}
	owner := map[netip.Addr]string{}
	var addrs []netip.Addr
	note := func(name string) {
		counts[name] = 0
		for _, a := range vipstate.Addresses(view, name) {
			owner[a] = name
			addrs = append(addrs, a)
		}
	}
	for name := range guard.Held {
		note(name)
	}
	for name := range guard.Parked {
		note(name)
	}
	known := d.sockets != nil || !d.Kernel
	if d.sockets != nil && len(addrs) > 0 {
		add := func(f vip.Flow) {
			counts[owner[f.VIP.Addr()]]++
			all = append(all, flowOf(f))
		}
		if err := errors.Join(d.sockets.Each(addrs, add), d.translated.each(d.sockets, addrs, len(guard.Parked) > 0, add)); err != nil {
			d.Log.Warn("connections could not be counted", "err", err)
			known = false
		}
	}
	if d.http3 != nil && len(addrs) > 0 {
		for _, c := range d.http3.HTTP3Connections(addrs) {
			counts[owner[c.Address.Addr()]]++
		}
	}
	if !known {
		for name := range counts {
			counts[name] = -1
		}
	}
	d.counts.Set(counts)
	slices.SortFunc(all, compareFlows)
	return slices.Compact(all)
}

func parkedAddrs(view *state.View, guard vip.State) (addrs []netip.Addr) {
	for name, p := range guard.Parked {
		if _, held := guard.Held[name]; !held && p.Planned {
			addrs = append(addrs, vipstate.Addresses(view, name)...)
		}
	}
	return addrs
}
