package node

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/skeinlb/skein/api"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

const (
	// parkLeast is how long a moved address is served at least: who has not heard of the move yet still comes here.
	parkLeast = 3 * time.Second
	// parkLast is how long before the end of its time what is left is reset, so that the resets can leave.
	parkLast = 1500 * time.Millisecond
	// drainStep is how often connections are counted.
	drainStep = time.Second
	// drainRest is how often that is at least, also while the engine has no client. Each count looks at every TCP connection of the host.
	drainRest = 10 * time.Second
	// drainShare bounds what the counting may cost: the step grows until it takes no more than this part of the time.
	drainShare = 25
)

// coupleDrain: addresses that have gone while their connections stay -> the engine, which asks clients to close; the kernel, which
// counts them; the guard, when nothing is left.
func (n *Node) coupleDrain(ctx context.Context) {
	reset := resets{}
	elsewhere := map[string]bool{} // VIPs that others have, with nothing left of them here
	var before []flow              // the connections of the step before
	var counted vip.State          // at the last count
	var last time.Time             // of it
	for {
		seen, saw := n.guard.State().Watch()
		view := n.machine.Views().Get()
		if n.conf.Role != config.Witness {
			n.plane.Engine().Leave(parkedAddrs(view, seen))
		}
		begin := time.Now()
		if len(before) > 0 || len(seen.Parked) > 0 || !sameParked(counted, seen) || begin.Sub(last) >= drainRest || n.clients() > 0 {
			now := n.count(view, seen)
			n.own.Set(lasting(before, now))
			before, counted, last = now, seen, begin
		}
		for name, p := range seen.Parked {
			addrs := addrsOf(view, name)
			switch count := n.drains.Get()[name]; {
			case !p.Planned && reset.first(name, p.Epoch):
				// This node is not fit any more. Its clients shall not wait for what does not come.
				n.reset(name, addrs, "this node lost the address and is not fit any more")
				n.guard.Drained(name, p.Epoch)
			case p.Planned && p.Left <= parkLast:
				n.reset(name, addrs, "the time to drain is over")
				n.guard.Drained(name, p.Epoch)
			case p.Planned && count == 0 && p.For >= parkLeast:
				n.log.Info("vip drained", "vip", name, "after", p.For.Round(time.Millisecond))
				n.guard.Drained(name, p.Epoch)
			}
		}
		for _, name := range lost(view, seen, elsewhere) {
			n.reset(name, addrsOf(view, name), "another node has held the address in the meantime")
		}
		step := watch.Again(drainStep)
		if rest := drainShare * time.Since(begin); rest > drainStep {
			step = time.After(rest)
		}
		for waiting := true; waiting; {
			select {
			case <-saw:
				// What is parked is new: that is urgent. The rest is not.
				next, again := n.guard.State().Watch()
				saw = again
				waiting = sameParked(seen, next)
			case <-step:
				waiting = false
			case <-ctx.Done():
				return
			}
		}
	}
}

// clients is how many connections the engine has from clients.
func (n *Node) clients() (open int64) {
	if n.conf.Role == config.Witness {
		return 0
	}
	for _, l := range n.plane.Engine().Stats().Loops {
		open += int64(l.Clients)
	}
	return open
}

// resets are the VIPs whose connections were reset after a loss, at which epoch.
type resets map[string]vip.Epoch

// first is true once for each loss.
func (r resets) first(name string, at vip.Epoch) bool {
	if r[name] == at {
		return false
	}
	r[name] = at
	return true
}

// lost returns the VIPs that another node has by now while this one neither has nor serves them, each once: they are noted in elsewhere. What is
// left of them on this host is of the time before a lease that ended. The new holder has made its clients connect anew, and one that did so by
// the same port must not find its old connection here when the address comes back. What a silent node said last may be from before this one held the VIP.
func lost(view *state.View, seen vip.State, elsewhere map[string]bool) (names []string) {
	if view.Config == nil {
		return nil
	}
	for _, c := range view.Config.VIPs {
		if serves(c.Name, seen.Held, seen.Parked) {
			delete(elsewhere, c.Name)
			continue
		}
		for _, p := range seen.Peers {
			if !elsewhere[c.Name] && p.Alive && slices.Contains(p.Held, c.Name) {
				elsewhere[c.Name] = true
				names = append(names, c.Name)
			}
		}
	}
	return names
}

// sameParked reports whether the same VIPs are held and parked in a and b.
func sameParked(a, b vip.State) bool {
	if len(a.Parked) != len(b.Parked) || len(a.Held) != len(b.Held) {
		return false
	}
	for name, p := range a.Parked {
		if o, ok := b.Parked[name]; !ok || o.Epoch != p.Epoch || o.Planned != p.Planned {
			return false
		}
	}
	return true
}

// count counts the connections to each VIP that is held or parked here, and returns them, sorted. Where they cannot be counted, what is
// parked is kept for all of its time: it is not nothing.
func (n *Node) count(view *state.View, seen vip.State) (all []flow) {
	counts := map[string]int{}
	owner := map[netip.Addr]string{}
	var addrs []netip.Addr
	note := func(name string) {
		counts[name] = 0
		for _, a := range addrsOf(view, name) {
			owner[a] = name
			addrs = append(addrs, a)
		}
	}
	for name := range seen.Held {
		note(name)
	}
	for name := range seen.Parked {
		note(name)
	}
	known := !n.uncounted
	if n.flows != nil && len(addrs) > 0 {
		if err := n.flows.Each(addrs, func(f vip.Flow) {
			counts[owner[f.VIP.Addr()]]++
			all = append(all, flowOf(f))
		}); err != nil {
			n.log.Warn("connections could not be counted", "err", err)
			known = false
		}
	}
	for _, c := range n.http3Connections(addrs) {
		counts[owner[c.Address.Addr()]]++
	}
	if !known {
		for name := range counts {
			counts[name] = -1
		}
	}
	n.drains.Set(counts)
	slices.SortFunc(all, compareFlows)
	return all
}

// reset ends what is connected to addrs.
func (n *Node) reset(name string, addrs []netip.Addr, why string) {
	n.endHTTP3(addrs)
	if n.flows == nil {
		return
	}
	count, err := n.flows.Reset(addrs)
	if count > 0 || err != nil {
		n.log.Info("connections reset", "vip", name, "connections", count, "why", why, "err", err)
	}
}

func addrsOf(view *state.View, name string) (addrs []netip.Addr) {
	if view.Config == nil {
		return nil
	}
	if c := view.Config.VIP(name); c != nil {
		for _, a := range c.Addresses {
			addrs = append(addrs, a.Addr())
		}
	}
	return addrs
}

func parkedAddrs(view *state.View, seen vip.State) (addrs []netip.Addr) {
	for name, p := range seen.Parked {
		if _, held := seen.Held[name]; !held && p.Planned {
			addrs = append(addrs, addrsOf(view, name)...)
		}
	}
	return addrs
}

// reportParked is what is left of addresses that have gone.
func (n *Node) reportParked(seen vip.State) (ps []api.ParkedVIP) {
	counts := n.drains.Get()
	for name, p := range seen.Parked {
		parked := api.ParkedVIP{Name: name, Epoch: p.Epoch.String(), Planned: p.Planned, ForMs: p.For.Milliseconds(), LeftMs: p.Left.Milliseconds()}
		if count, counted := counts[name]; counted && count >= 0 {
			parked.Connections = &count
		}
		ps = append(ps, parked)
	}
	return ps
}
