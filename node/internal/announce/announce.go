// Package announce does what follows from holding an address: it sets routes and runs hooks.
//
// It does not decide who holds an address, and it does not answer ARP: the guard does. The one
// rule: each Announcer follows the newest state on its own goroutine, so a slow one delays neither
// another one nor a failover.
package announce

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/fact"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/node/internal/host"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/vip"
)

// Announcer makes something outside skein follow the addresses that this node holds.
type Announcer interface {
	// Announce is called after every change, and at the time that it returns unless that is zero.
	// A slow Announcer skips states. It is not called before the guard's first report, or without
	// a configuration. When the node stops, ctx has already ended in the last call.
	Announce(ctx context.Context, s State) (again time.Time)
	// Withdraw is called once, after the last Announce, when the node stops. It is not called in an
	// upgrade: there the addresses stay, and the next process announces them again.
	Withdraw()
	// Alarms returns what needs a person. Any goroutine may call it, and it must not block.
	Alarms() fact.Set
}

// State is what an Announcer follows.
type State struct {
	VIPs []VIP // all of the configuration

	// Released and Acquired are the changes since the last call. A VIP that is held at a new epoch
	// is in both, and was released first.
	Released, Acquired []VIP

	Fit   bool   // The node can take addresses. It keeps its last value while the node stops.
	Unfit string // why it cannot
}

// VIP is a virtual address, as this node has it.
type VIP struct {
	Config    *config.VIP
	Interface string    // that the guard has found for it
	Held      bool      // This node answers for it. In a VRRP group only the active router does.
	Epoch     vip.Epoch // of the placement, if it is held; a later holder has a higher one
	Alone     bool      // It is held without a majority.
	Draining  bool      // It has moved away, and this node still serves established connections.
	Fault     string    // why this node cannot serve it or its group; it too lasts while the node stops
}

// Options are the inputs of a Group.
type Options struct {
	Views      *watch.Value[*state.View]
	Guard      *watch.Value[vip.State]
	Checks     *host.Checks
	Stopping   func() bool // It reports whether the node has begun to release its addresses for good.
	Announcers []Announcer
}

// Group runs the announcers of a node.
type Group struct{ opts Options }

// New returns a Group that does nothing yet.
func New(o Options) *Group { return &Group{o} }

// Run calls the announcers until ctx ends.
func (g *Group) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	for _, a := range g.opts.Announcers {
		wg.Go(func() { g.follow(ctx, a) })
	}
	wg.Wait()
	return nil
}

// Status returns the alarms of all announcers.
func (g *Group) Status() (alarms fact.Set) {
	for _, a := range g.opts.Announcers {
		alarms = append(alarms, a.Alarms()...)
	}
	return alarms
}

func (g *Group) follow(ctx context.Context, a Announcer) {
	var last State
	var unfit unfitness
	reported := false // From then on, an absent guard means that nothing is held.
	for {
		ended := ctx.Err() != nil
		if ended && !g.opts.Stopping() {
			return
		}
		view, viewChanged := g.opts.Views.Watch()
		guard, guardChanged := g.opts.Guard.Watch()
		_, hostChanged := g.opts.Checks.Watch()
		var due <-chan time.Time
		if reported = reported || guard.Connected; reported && view.Config != nil {
			recheck := unfit.note(time.Now(), guard.Fit)
			last = g.next(last, view.Config, guard, unfit.lasts)
			again := a.Announce(ctx, last)
			if again.IsZero() || !recheck.IsZero() && recheck.Before(again) {
				again = recheck
			}
			due = watch.At(again)
		}
		if ended { // The last pass has announced what was released last.
			a.Withdraw()
			return
		}
		watch.Next(ctx, due, viewChanged, guardChanged, hostChanged)
	}
}

// next returns the state that follows last. unfit is unfitness.lasts.
func (g *Group) next(last State, c *config.Config, guard vip.State, unfit bool) State {
	s := State{Fit: guard.Fit}
	if unfit := g.opts.Checks.Unfit(); g.opts.Stopping() {
		s.Fit, s.Unfit = last.Fit, last.Unfit
	} else if !guard.Fit {
		s.Unfit = guard.Unfit
	} else if len(unfit) > 0 {
		s.Fit, s.Unfit = false, unfit[0]
	}
	for _, v := range c.VIPs {
		one := VIP{Config: v, Interface: guard.Interfaces[v.Name].Name}
		holding, held := guard.Held[v.Name]
		if router, inGroup := guard.Routers[v.Name]; held && (!inGroup || router.State == "active") {
			one.Held, one.Epoch, one.Alone = true, holding.Epoch, holding.Alone
		}
		_, one.Draining = guard.Parked[v.Name]
		one.Fault = g.fault(last, c, v, guard, unfit)
		s.VIPs = append(s.VIPs, one)
	}
	s.Released, s.Acquired = heldOnlyIn(last.VIPs, s.VIPs), heldOnlyIn(s.VIPs, last.VIPs)
	return s
}

// fault returns VIP.Fault for v.
func (g *Group) fault(last State, c *config.Config, v *config.VIP, guard vip.State, unfit bool) string {
	switch {
	case g.opts.Stopping():
		if i := slices.IndexFunc(last.VIPs, func(o VIP) bool { return o.Config.Name == v.Name }); i >= 0 {
			return last.VIPs[i].Fault
		}
		return ""
	case unfit:
		return cmp.Or(guard.Unfit, "the node cannot take VIPs")
	}
	var group []string
	for _, o := range c.VIPs {
		if o == v || v.Group != "" && o.Group == v.Group {
			group = append(group, o.Name)
		}
	}
	// A fault's hook typically stops a daemon. So a VIP that goes on working here has no fault for
	// the rest of its group, and none has one for making way for a healthier node.
	_, held := guard.Held[v.Name]
	for _, name := range group {
		if why := guard.Unable[name]; why != "" && !guard.Yielded[name] && (name == v.Name || !held) {
			return "the node cannot hold vip " + name + ": " + why
		}
	}
	return g.opts.Checks.Fault(group)
}

// heldOnlyIn returns the VIPs that are held in a, and not with the same epoch and addresses in b.
func heldOnlyIn(a, b []VIP) []VIP {
	return slices.DeleteFunc(slices.Clone(a), func(v VIP) bool {
		return !v.Held || slices.ContainsFunc(b, func(o VIP) bool {
			return o.Held && o.Config.Name == v.Config.Name && o.Epoch == v.Epoch &&
				slices.Equal(o.Config.Addresses, v.Config.Addresses)
		})
	})
}
