package forwarding

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/skeinlb/skein/internal/network/director/forward"
	"github.com/skeinlb/skein/internal/network/netdump"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/mute"
)

const (
	// The counters are read this often, and less often if there are thousands.
	watchEvery, pausePerPath = time.Second, 500 * time.Microsecond
	maxExamined              = 128 // at once
)

// faults are the servers that fail the connections of a frontend.
type faults = map[forward.CounterKey]fault

// watcher judges the forwarded traffic of the addresses that this host holds.
type watcher struct {
	*Forwarder
	evidence map[forward.CounterKey]*evidence
	groups   map[uint64]*mute.Group      // by frontend
	totals   map[uint64]forward.Counters // By frontend, they are those of the last round.
}

// watchUntil keeps f.faults and f.stuck up to date, until ctx ends.
func (f *Forwarder) watchUntil(ctx context.Context) {
	w := &watcher{Forwarder: f}
	for {
		a, changed := f.current.Watch()
		paths := a.heldPaths()
		w.round(ctx, paths)
		if len(paths) == 0 && !watch.Next(ctx, nil, changed) ||
			len(paths) > 0 && !watch.Next(ctx, time.After(watchEvery+time.Duration(len(paths))*pausePerPath)) {
			return
		}
	}
}

// heldPaths returns one path for each server of each frontend whose address this host holds.
func (a *applied) heldPaths() map[forward.CounterKey]path {
	if a == nil || !a.attached {
		return nil
	}
	paths := map[forward.CounterKey]path{}
	for _, p := range slices.Backward(a.paths) {
		if a.holds(p.listener.Addr().As16()) {
			paths[p.key] = p
		}
	}
	return paths
}

// read returns the counters of the paths, and their sums by frontend.
func (w *watcher) read() (map[forward.CounterKey]forward.Counters, map[uint64]forward.Counters) {
	counters, _ := w.tables.Get().Counters() // The sweep logs the error.
	totals := map[uint64]forward.Counters{}
	for key, n := range counters {
		sum := totals[key.Frontend]
		sum.Add(n)
		totals[key.Frontend] = sum
	}
	return counters, totals
}

// round reads the counters, probes the suspect servers, and publishes what has changed.
func (w *watcher) round(ctx context.Context, paths map[forward.CounterKey]path) {
	known, groups := w.evidence, w.groups
	w.evidence, w.groups = map[forward.CounterKey]*evidence{}, map[uint64]*mute.Group{}
	if len(paths) > 0 {
		counters, totals := w.read()
		exams := map[forward.CounterKey]examination{}
		for key, p := range paths {
			e, group := cmp.Or(known[key], &evidence{}), cmp.Or(w.groups[key.Frontend], groups[key.Frontend], &mute.Group{})
			w.evidence[key], w.groups[key.Frontend] = e, group
			if e.observe(p, counters[key], group, time.Now()) && len(exams) < maxExamined {
				exams[key] = e.examine(p, counters[key])
			}
		}
		w.findStuck(totals)
		w.examine(ctx, paths, exams)
	}
	found := faults{}
	for key, e := range w.evidence {
		if fault := e.verdict(); fault.cause != healthy {
			found[key] = fault
		}
	}
	if before := w.faults.Get(); !maps.Equal(found, before) && ctx.Err() == nil {
		w.logFaults(before, found)
		w.faults.Set(found)
		w.review()
		w.recount.Set(struct{}{})
	}
}

// examine sends the probes, and has the evidence judge their responses.
func (w *watcher) examine(ctx context.Context, paths map[forward.CounterKey]path, exams map[forward.CounterKey]examination) {
	if len(exams) == 0 {
		return
	}
	byFamily := map[bool][]*probe{}
	for _, x := range exams {
		for _, p := range []*probe{x.syn, x.control, x.datagram} {
			if p != nil {
				byFamily[p.via.Is4()] = append(byFamily[p.via.Is4()], p)
			}
		}
	}
	var wg sync.WaitGroup
	for _, probes := range byFamily {
		wg.Go(func() {
			err := sendProbes(ctx, probes)
			if err == nil {
				return
			}
			for _, p := range probes {
				p.response = notSent
			}
			if ctx.Err() == nil {
				w.opts.Log.Warn("a server whose forwarded connections fail cannot be probed", "why", err)
			}
		})
	}
	wg.Wait()
	counters, _ := w.read()
	neighbours, a := sync.OnceValue(neighbours), w.current.Get()
	direct := sync.OnceValue(w.sampleDirect)
	for key, x := range exams {
		p := paths[key]
		if !a.holds(p.listener.Addr().As16()) {
			continue // The responses have gone to another node.
		}
		if p.protocol == unix.IPPROTO_UDP && x.unanswered() {
			x.absent = isAbsent(neighbours()[p.server.Addr()])
		}
		if p.protocol == unix.IPPROTO_TCP && p.method == forward.Direct && x.syn.got() == accepted {
			x.waiting = direct().waitingFor(key)
		}
		w.evidence[key].judge(p, x, counters[key], time.Now())
	}
}

// neighbours returns the host's entries of ARP and neighbour discovery.
func neighbours() map[netip.Addr]netlink.Neigh {
	all := map[netip.Addr]netlink.Neigh{}
	list, _ := netdump.Neighbours(netlink.FAMILY_ALL) // Without the list, no server is absent.
	for _, n := range list {
		if addr, ok := netip.AddrFromSlice(n.IP); ok {
			all[addr.Unmap()] = n
		}
	}
	return all
}

// isAbsent reports whether a neighbour does not answer. It has the kernel ask one that seems to be
// there, which would otherwise take up to a minute to notice that it is gone.
func isAbsent(n netlink.Neigh) bool {
	if n.State&(unix.NUD_REACHABLE|unix.NUD_STALE|unix.NUD_DELAY) != 0 {
		n.State = unix.NUD_PROBE
		_ = netlink.NeighSet(&n) // Then the kernel asks later.
	}
	return n.State&(unix.NUD_FAILED|unix.NUD_INCOMPLETE) != 0
}

func (w *watcher) logFaults(before, now faults) {
	a := w.current.Get()
	for key := range w.evidence {
		front, server := a.frontends[key.Frontend], a.servers[key.Server]
		if front == nil || server == nil || before[key].cause == now[key].cause {
			continue
		}
		log := w.opts.Log.With("frontend", front.Name, "backend", server.Backend, "server", server.Name)
		if now[key].cause == healthy {
			log.Info("server up for forwarded connections")
		} else {
			log.Warn("server down for forwarded connections", "why", now[key].why)
		}
	}
}
