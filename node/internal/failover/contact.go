package failover

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/network/segment"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// When the hellos of two nodes stop arriving at each other, one of them may be cut off. Each then
// listens for frames on that network. Nothing here runs while all hellos arrive.

const (
	// A node sends requests after so long without a frame. That is soon when hellos have just stopped.
	// Otherwise it waits for a live peer's greeting, or for the answers to segment.Watch.
	urgentQuiet, peerQuiet, loneQuiet = 100 * time.Millisecond, 1100 * time.Millisecond, 2200 * time.Millisecond

	// contactPause follows each listening that has brought a frame.
	contactPause = 300 * time.Millisecond

	// A switch that restarts opens its ports one after the other. A node reports the end of its
	// isolation only after contactGrace, so that the VIP stays with its connections.
	contactGrace = time.Second
)

// contact is what this node has found at one interface.
type contact struct {
	isolated bool // The last listening has brought no frame for this host.

	// reported is what the leader compares. Nodes notice a shared fault at different times, unless
	// the end of the hellos has started them together. In any other case an isolation is reported
	// only from the second listening on, when no peer can still report an earlier frame.
	reported state.Reach
}

// hellos counts the peers whose hellos arrive at an interface, and the live ones whose do not.
type hellos struct{ heard, missing int }

// watchContact starts a new listening on each network whose hellos change and are incomplete.
func (f *Controller) watchContact(ctx context.Context) {
	type listening struct {
		hellos
		stop func()
	}
	running := map[string]listening{}
	f.Guard.State().Each(ctx, func(guard vip.State) {
		now := map[string]hellos{}
		for _, s := range guard.Segments {
			if hasPeerBalancer(guard) {
				now[s.Interface] = hellos{s.Heard, len(s.Missing)}
			}
		}
		before := maps.Clone(running)
		for name, l := range before {
			if h, ok := now[name]; !ok || h != l.hellos {
				l.stop()
				delete(running, name)
			}
		}
		for name, h := range now {
			if _, ok := running[name]; ok {
				continue
			}
			ctx, cancel := context.WithCancel(ctx)
			var done sync.WaitGroup
			if h.heard == 0 || h.missing > 0 {
				// A peer that starts and is not heard finds the same at the same moment.
				worse := h.heard < before[name].heard || h.missing > before[name].missing
				urgent := worse && !announces(guard)
				done.Go(func() { f.listen(ctx, name, urgent, h.missing > 0) })
			}
			running[name] = listening{h, func() {
				cancel()
				done.Wait()
			}}
		}
		// An isolation outlasts a new listening, because only a frame ends it.
		for name := range f.contacts.Get() {
			if h, ok := now[name]; !ok || h.heard > 0 && h.missing == 0 {
				f.setContact(name, contact{})
			}
		}
	})
	for _, l := range running {
		l.stop()
	}
}

// missingHellos returns the live peers whose hellos do not arrive on some segment, sorted.
func missingHellos(guard vip.State) (peers []string) {
	for _, s := range guard.Segments {
		peers = append(peers, s.Missing...)
	}
	slices.Sort(peers)
	return slices.Compact(peers)
}

func hasPeerBalancer(guard vip.State) bool {
	for _, p := range guard.Peers {
		if !p.Witness {
			return true
		}
	}
	return false
}

// announces reports whether the guard has just taken a VIP. It then needs the ARP frames that a
// switch allows.
func announces(guard vip.State) bool {
	for _, h := range guard.Held {
		if time.Since(h.Since) < time.Second {
			return true
		}
	}
	return false
}

// listen publishes the contact at an interface until ctx ends. compared means that a live peer
// listens too.
func (f *Controller) listen(ctx context.Context, name string, urgent, compared bool) {
	c := contact{isolated: f.contacts.Get()[name].isolated}
	c.reported.Isolated = c.isolated && compared
	for ; ; urgent = false {
		f.setContact(name, c)
		quiet, pause := loneQuiet, reachPoll
		if compared {
			quiet, pause = peerQuiet, contactPause
		}
		if urgent {
			quiet = urgentQuiet
		}
		found, err := segment.Listen(ctx, name, vipAddresses(f.Views.Get()), quiet)
		if ctx.Err() != nil {
			return
		}
		if err == nil && !found.Addressed {
			c.reported.Addressed, c.reported.Isolated = false, compared && (urgent || c.isolated)
			if urgent && compared {
				c.reported.Responders = 1 + found.Responders
			}
			c.isolated = true
			continue // It has to announce as soon as its port forwards.
		}
		addressed := contact{reported: state.Reach{Addressed: found.Addressed && compared}}
		if c.isolated {
			f.setContact(name, contact{})
			pause = contactGrace
		} else {
			f.setContact(name, addressed)
		}
		c = addressed
		if !watch.Next(ctx, watch.Again(pause)) {
			return
		}
	}
}

func (f *Controller) setContact(name string, c contact) {
	if f.contacts.Get()[name] == c {
		return
	}
	f.contacts.Update(func(old map[string]contact) map[string]contact {
		all := map[string]contact{}
		maps.Copy(all, old)
		all[name] = c
		return all
	})
}

// isolatedInterfaces returns the interfaces at which no frame for this host arrives, sorted.
func isolatedInterfaces(contacts map[string]contact) []string {
	names := slices.Sorted(maps.Keys(contacts))
	return slices.DeleteFunc(names, func(name string) bool { return !contacts[name].isolated })
}
